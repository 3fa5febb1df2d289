/**
 * What a figure or a scene teaches. A claim must hold in the drawing whatever the reader has pressed.
 * `tests/harness/claims.ts` has the check for each, and `tests/claims.spec.ts` presses the controls at random.
 */
export type Claim =
  | "a record keeps its offset"
  | "the lag is what follows the committed offset"
  | "the partitions take turns"
  | "one key, one partition"
  | "a crash keeps the log"
  | "without a controller, the leader stays"
  | "the high watermark waits for the ISR"
  | "only an unclean election loses acknowledged records"
  | "a power loss keeps only what is on the disk"
  | "only its leader takes a record"
  | "one partition, one consumer"
  | "an early commit is not at-least-once"
  | "compaction keeps a key’s latest record"
  | "a batch has one header"
  | "a move adds a replica before it removes one"
  | "idempotence appends a retry once"
  | "read_committed hides open and aborted records"
  | "a side effect is never undone"
  | "an upsert takes effect once"
  | "full compatibility keeps records readable"
  | "a poison pill blocks a consumer that crashes"
  | "a consumer fetches from the leader or its own rack"
  | "a replication factor is in effect or explained";

/** The claims of one figure or scene, of which there is at least one. */
export type Claims = readonly [Claim, ...Claim[]];
