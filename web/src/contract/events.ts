// The events of a simulation.

import type { Config, Id, Part, Rec } from "./names";
import type { Command, Compatibility, ErrorPolicy, Fault, GroupSpec, OrderSchema, ProducerSpec } from "./spec";
import type { Cell, Ending, MetadataRecord, Move, Partition, Transaction } from "./state";

/** trace: heartbeats and samples. info: per-record events. notice: role changes. alarm: faults and data loss. */
export type Level = "trace" | "info" | "notice" | "alarm";

export type Event = { [K in keyof Details]: EventOf<K> }[keyof Details];

export interface EventOf<K extends keyof Details> {
  seq: number;
  t_us: number;
  kind: K;
  /** The node or client on which the event occurred. */
  node: Id;
  /** The entity that the event is about. */
  on: Id;
  /** The events that caused this one, main cause first. Empty for a root cause: the spec, a command or a timer. */
  cause: number[];
  level: Level;
  /** A short sentence without a final period. To use it after "because", lowercase a leading "The" or "You". */
  text: string;
  /** The records involved. */
  recs: Rec[];
  d: Details[K];
}

type OfBatch = { prod: string; batch: number; part: Part };
type OfReplica = { part: Part; broker: number };
type OfMember = { group: string; member: string };

export interface Details {
  "run.began": object;
  /** Any command other than `fault` and `heal`. */
  "command.given": { cmd: Command; by: "you" | "scenario" };
  /** A command from a scenario or a replay could not be executed, or the cluster rejected it. */
  "command.rejected": { reason: string };
  "fault.injected": { fault: Fault; target: Id; from: string | null; by: "you" | "scenario" };
  /** `is_restart` means that the target was not running. */
  "fault.cleared": { target: Id; by: "you" | "scenario"; is_restart: boolean };
  "entity.removed": { target: Id };
  /** A node or consumer hit a fatal error, or an invariant was violated. */
  "node.failed": { reason: string };
  "network.configured": { latency_us: number };
  "days.skipped": { days: number };

  "ctrl.added": { ctrl: number };
  "ctrl.elected": { ctrl: number; epoch: number };
  /** The active controller has lost its majority. */
  "ctrl.resigned": { ctrl: number };
  "metadata.appended": MetadataRecord;
  "broker.added": { broker: number; rack: string | null; session_us: number };
  "broker.started": { broker: number };
  "broker.stopped": { broker: number };
  "broker.fenced": { broker: number };
  "broker.unfenced": { broker: number };
  /** `from` is a broker or a consumer. */
  "heartbeat.received": { from: Id };
  "heartbeat.missed": { from: Id; session_us: number };
  /** The controller detected that a broker's connection closed because its process exited. */
  "connection.closed": { broker: number };

  "topic.configured": { topic: string; min_isr: number; lag_max_us: number; config: Config };
  "part.created": { part: Part; replicas: number[]; leader: number | null; isr: number[] };
  "leader.elected": { part: Part; from: number | null; to: number; epoch: number; clean: boolean };
  "part.offline": { part: Part; epoch: number };
  "isr.shrunk": OfReplica & { isr: number[] };
  "isr.expanded": OfReplica & { isr: number[] };
  "elr.changed": { part: Part; elr: number[] };

  "producer.configured": { spec: ProducerSpec };
  /** The producer crashed. `recs` are the records that were still unacknowledged. */
  "producer.stopped": { prod: string };
  /**
   * When a group produces output, all `producer.*` events have the group as `prod` and the consumer as `node`. `input`
   * is the consumed record that the output record was derived from. `is_manual` means that the user sent the record.
   */
  "producer.send": { prod: string; key: string | null; value: string; input: Rec | null; is_manual: boolean };
  "producer.serialized": { prod: string; key_bytes: number | null; value_bytes: number; schema_id: number | null };
  "producer.partitioned": {
    prod: string;
    part: Part;
    how: "murmur2" | "crc32" | "sticky" | "round_robin" | "explicit";
    hash: number | null;
    masked: number | null;
    n: number;
  };
  /** The record was added to a batch, which now has `count` records and `bytes` bytes. */
  "producer.batched": OfBatch & { count: number; bytes: number };
  "producer.request": OfBatch & {
    to: number;
    acks: string;
    pid: number | null;
    epoch: number | null;
    base_seq: number | null;
    attempt: number;
    /** Why the batch was sent. `age_us` is its age at that time. */
    reason: "size" | "linger" | "flush";
    age_us: number;
  };
  /** With acks=0, `base_offset` is `null` and the write is not confirmed. */
  "producer.acked": OfBatch & { from: number; base_offset: number | null; latency_us: number };
  "producer.retry": OfBatch & { code: string };
  /** The producer sent a batch to a different broker than in its previous request for this partition. */
  "producer.redirected": { prod: string; part: Part; from: number; to: number };
  /**
   * `code` is a Kafka error, or one of the serializer's: SERIALIZATION_ERROR (the value does not match the schema),
   * INCOMPATIBLE_SCHEMA or REGISTRY_UNAVAILABLE. `message` is the serializer's explanation.
   */
  "producer.failed": { prod: string; batch: number | null; code: string; message: string | null };
  /** A source connector has read `rows` rows in total. Also emitted when it restarts from its stored offset. */
  "source.read": { prod: string; rows: number };
  "source.stored": { prod: string; rows: number };
  /** The leader recognized a duplicate batch by its sequence number and did not append it. */
  "log.deduplicated": OfReplica & { base: number };

  /**
   * The leader appended records. `twice` counts the records that were already in its log. `txn_pid` is the producer id,
   * if the batch is transactional.
   */
  "log.appended": OfReplica & {
    base: number;
    leo: number;
    epoch: number;
    twice: number;
    txn_pid: number | null;
    top_key: Partition["top_key"];
  };
  /** A follower replicated records. `gaps` lists the offsets that compaction has removed. */
  "log.copied": OfReplica & {
    from: number;
    base: number;
    leo: number;
    epoch: number;
    gaps: number[];
    txn_pid: number | null;
  };
  /** The leader or a follower appended a transaction marker. `recs` are the records that it commits or aborts. */
  "log.marked": OfReplica & { offset: number; epoch: number; pid: number; is_commit: boolean; is_leader: boolean };
  "log.rolled": OfReplica & { segment: number };
  /** `is_wiped` means that the broker has lost its disk. */
  "log.truncated": OfReplica & { from: number; to: number; tail: Cell[]; is_wiped: boolean };
  "log.expired": OfReplica & { new_start: number; reason: string };
  /** The log cleaner removed the superseded records `recs`. The offsets below `to` now form one segment. */
  "log.compacted": OfReplica & { to: number; tail: Cell[] };
  "follower.caught_up": OfReplica & { at_us: number };
  /** `lso` is the last stable offset after the advance. */
  "hw.advanced": { part: Part; from: number; to: number; lso: number };
  /** Records were lost: they are no longer in the leader's log, or never reached it. */
  "loss.detected": { part: Part; acked: boolean; cells: Cell[] };

  "group.configured": { spec: GroupSpec; offsets_partition: number; session_us: number };
  "coordinator.moved": { group: string; to: number | null };
  "group.state": { group: string; state: string; gen: number };
  "member.joined": OfMember;
  /** `is_former` means that the consumer has since restarted or rejoined, and only its previous membership ends. */
  "member.left": OfMember & { reason: string; is_former: boolean };
  "member.expired": OfMember & { reason: string; is_former: boolean };
  "rebalance.started": { group: string; reason: string };
  /** Every partition has an owner again. */
  "rebalance.finished": { group: string; gen: number; moved: Move[]; paused_us: number };
  "consumer.started": OfMember;
  /** `skipped` counts the records that the consumer had committed but not processed. */
  "consumer.stopped": OfMember & { skipped: number };
  /** The consumer exceeded `max.poll.interval.ms` and leaves the group. */
  "consumer.stalled": OfMember;
  /** `partitions` is the consumer's complete assignment. */
  "consumer.assigned": OfMember & { partitions: number[] };
  "consumer.revoked": OfMember & { partitions: number[]; is_lost: boolean };
  "consumer.positioned": OfMember & {
    part: Part;
    offset: number;
    why: "committed" | "earliest" | "latest" | "out_of_range" | "seek";
  };
  /** A poll returned the offsets from `offset` to `next` (exclusive). `again` counts the redelivered records. */
  "consumer.polled": OfMember & { part: Part; from: number; offset: number; next: number; again: number };
  /** A poll moved the position to `next` past markers or aborted records, without returning a record. */
  "consumer.advanced": OfMember & { part: Part; next: number };
  /** The consumer could not deserialize a record, and applies `policy`. */
  "consumer.poisoned": OfMember & { part: Part; offset: number; reason: string; policy: ErrorPolicy };
  "consumer.processed": OfMember & {
    part: Part;
    offset: number;
    is_again: boolean;
    is_out_of_order: boolean;
    is_overtaken: boolean;
  };
  /** With `is_transactional`, the offset was sent to the open transaction. */
  "commit.requested": OfMember & { part: Part; offset: number; is_transactional: boolean };
  "commit.failed": OfMember & { code: string };
  /**
   * `log_offset` is the commit's offset in `__consumer_offsets`, or `null` if the coordinator has changed since the
   * commit.
   */
  "commit.stored": { group: string; part: Part; offset: number; log_offset: number | null };
  /** The coordinator's log cleaner removed these entries of the group's `commits`. */
  "offsets.compacted": { group: string; offsets: number[] };
  /** Emitted once per second. `processed` is cumulative. */
  "lag.sampled": { group: string; lag: number; processed: number };

  "txn.configured": { id: string; owner: Id; state_partition: number; timeout_us: number };
  "txn.coordinator_moved": { id: string; to: number | null };
  /** The coordinator has stored a new state. */
  "txn.state": { id: string; state: Transaction["state"]; pid: number; epoch: number };
  /** The transaction exceeded `transaction.timeout.ms`, so the coordinator aborts it. */
  "txn.timed_out": { id: string; timeout_us: number };
  /** The coordinator fenced a producer, because a newer one has the same transactional id. */
  "txn.fenced": { id: string };
  /** The application's transaction failed. The application restarts if `is_fatal`, and otherwise aborts and rewinds. */
  "txn.failed": OfMember & { code: string; is_fatal: boolean };

  "registry.started": object;
  "registry.stopped": object;
  /**
   * `_schemas` has lost records that the registry had already read, so the registry reloads the topic from the start.
   */
  "registry.reloaded": object;
  /** The leader of `_schemas` changed. */
  "registry.leader_moved": { to: number | null };
  "registry.configured": { compatibility: Compatibility };
  /**
   * A serializer requests the id of `schema`, or a deserializer requests the schema with `id`. `node` is the client.
   */
  "schema.requested": { subject: string | null; schema: OrderSchema | null; id: number | null };
  /** The registry stored a new version in `_schemas`. */
  "schema.registered": { subject: string; version: number; id: number; schema: OrderSchema };
  "schema.rejected": { subject: string; schema: OrderSchema; message: string };
  /** The client `node` received an id or a schema, which it caches from now on. */
  "schema.resolved": { id: number; schema: OrderSchema };
  /** The client `node` could not reach the registry, or the registry could not reach its topic. */
  "schema.unavailable": object;

  /** `text` is the narration when the step began, or `null` if its preconditions did not hold then. */
  "scenario.step": { id: string; text: [string, string] | null; highlight: string | null };
  "scenario.ended": Ending;
}
