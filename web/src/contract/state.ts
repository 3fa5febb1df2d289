// The cluster state. `GET api/v1/state` returns the same structure for the live cluster.

import type { Config, Id, Part, Rec } from "./names";
import type { CommitMode, Compatibility, ErrorPolicy, Fault, GroupRole, Keys, OrderSchema } from "./spec";

/** The response to `GET api/v1/state`. A group that consumes several topics appears in `state` once per topic. */
export interface Live {
  v: 1;
  t_us: number;
  /** `node` is the id of the responding node. `bootstrap` is the address for clients. */
  cluster: { id: string; version: string; node: number; bootstrap: string };
  state: State;
  /** How many entities were left out to bound the size of `state`. */
  omitted: { topics: number; partitions: number; groups: number };
}

export interface State {
  src: "sim" | "live";
  /** `log` holds the last 12 metadata records, oldest first. It is empty for the live cluster. */
  controller: {
    active: number | null;
    epoch: number;
    voters: { id: number; faults: ActiveFault[] }[];
    log: MetadataRecord[];
  };
  /** The network latency added to every message. */
  latency_us: number;
  skipped_days: number;
  brokers: Broker[];
  /** Excludes internal topics. */
  topics: Topic[];
  producers: Producer[];
  groups: Group[];
  /** One entry per transactional id. Empty for the live cluster. */
  transactions: Transaction[];
  /** `null` if the run has no schema registry, and for the live cluster. */
  registry: Registry | null;
  ledger: Ledger;
  /**
   * Metrics with Kafka's names. `moved_us` is when the value last changed, and `from` is its value before it began to
   * change.
   */
  metrics: { id: string; value: number; from: number; moved_us: number | null }[];
  /**
   * The latest scenario step that has narration. `text` describes this frame. It is `null` while the step's
   * preconditions do not hold or a user-injected fault is active. The page must then derive its own narration.
   */
  narration: { id: string; text: [string, string] | null; highlight: string | null; t_us: number } | null;
  /** Set once the scenario's last step has finished. */
  ending: Ending | null;
}

/** A committed metadata record. Records for internal topics and no-op records are omitted. */
export interface MetadataRecord {
  offset: number;
  /** Kafka's name for the record type, such as `PARTITION_CHANGE_RECORD`. */
  name: string;
  /** The affected entity, if the explorer shows it. */
  about: Id | null;
}

export interface Ending {
  expect: { that: string; description: string; holds: boolean; found: string }[];
  results: { label: string; value: string }[];
}

export interface ActiveFault {
  fault: Fault;
  since_us: number;
  /** The other side of a network partition. */
  from: string | null;
}

export interface Broker {
  id: number;
  rack: string | null;
  /** Whether the broker's process is running. */
  is_running: boolean;
  /** Whether the controller has fenced the broker. */
  is_fenced: boolean;
  faults: ActiveFault[];
  /** When the controller last received a heartbeat. `session_us` is the session timeout. */
  last_heartbeat_us: number | null;
  session_us: number;
}

export interface Topic {
  id: string;
  rf: number;
  min_isr: number;
  /** `replica.lag.time.max.ms`. */
  lag_max_us: number;
  config: Config;
  partitions: Partition[];
}

export interface Partition {
  id: number;
  /** `null` if the partition is offline. */
  leader: number | null;
  epoch: number;
  isr: number[];
  elr: number[];
  /** `start`, `hw` and `leo` come from the current leader, or from the last one if the partition is offline. */
  start: number;
  hw: number;
  leo: number;
  /**
   * The last stable offset, below which no transaction is open. `read_committed` consumers read no further. It is at
   * most `hw`, and equals `hw` for the live cluster.
   */
  lso: number;
  /** The key that was appended most often, and how often. `null` without keys, and for the live cluster. */
  top_key: { key: string; records: number } | null;
  /** The number of records, excluding markers. The live cluster counts offsets, including compacted ones. */
  records: number;
  /** The preferred leader comes first. */
  replicas: Replica[];
  /** The last 12 records that were acknowledged and then lost. */
  lost: Cell[];
  /** Records per second. Set only for the live cluster. */
  rate: number | null;
}

export interface Replica {
  /** The broker id. */
  id: number;
  start: number;
  /** The log end offset. Can be `null` only for the live cluster. */
  leo: number | null;
  /** When the leader last saw this follower fully caught up. */
  caught_up_us: number | null;
  /** The base offsets of the log's segments. */
  segments: number[];
  /** The last 12 records, oldest first. Compaction leaves gaps in the offsets. Empty for the live cluster. */
  tail: Cell[];
}

/** A record or a transaction marker. */
export interface Cell {
  offset: number;
  /** `null` for a marker. */
  rec: Rec | null;
  key: string | null;
  /** The leader epoch in which the record was written. */
  epoch: number;
  /** The outcome of the record's transaction on this replica, or the kind of marker. Absent outside transactions. */
  txn?: "open" | "committed" | "aborted" | "commit_marker" | "abort_marker";
  /** The id of the value's schema. Absent if the value was not written by a schema registry serializer. */
  schema_id?: number;
  /**
   * The record repeats an earlier record that was not aborted. A duplicate is either a second output for the same
   * input, or a row that a source connector sent again.
   */
  is_duplicate?: true;
}

/** A transactional id, as its coordinator has stored it in `__transaction_state`. */
export interface Transaction {
  id: string;
  /** The consumer that uses the id. */
  owner: Id;
  /** The leader of the id's partition of `__transaction_state`. */
  coordinator: number | null;
  state_partition: number;
  state: "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit" | "CompleteAbort";
  /** The producer id and epoch, once the coordinator has assigned them. */
  pid: number | null;
  epoch: number | null;
  /** When the open transaction began. */
  began_us: number | null;
  /** `transaction.timeout.ms`. */
  timeout_us: number;
  /** The numbers of completed transactions. */
  committed: number;
  aborted: number;
}

/** The schema registry. */
export interface Registry {
  is_running: boolean;
  faults: ActiveFault[];
  /** The leader of the only partition of `_schemas`. */
  leader: number | null;
  compatibility: Compatibility;
  /** `id` is the subject's name. A version's `id` is its schema id. */
  subjects: { id: string; versions: { version: number; id: number; schema: OrderSchema }[] }[];
  /** The number of responses that serializers and deserializers have received from the registry. */
  requests: number;
  /** The last schema that was rejected as incompatible, with the registry's message. */
  rejection: { subject: string; schema: OrderSchema; message: string } | null;
}

export interface Producer {
  id: string;
  topic: string;
  note: string | null;
  rate: number;
  keys: Keys;
  /** Set for a source connector. `read` counts the rows that it has sent, and `stored` is its stored source offset. */
  source: { table: string; read: number; stored: number } | null;
  schema: OrderSchema | null;
  /** The id of `schema`, once the serializer has received it. */
  schema_id: number | null;
  /** All settings, including defaults. */
  config: Config;
  pid: number | null;
  epoch: number | null;
  /** The next sequence number for each partition under the current producer id. Missing entries are 0. */
  sequences: number[];
  faults: ActiveFault[];
  /** Open and in-flight batches, oldest first. */
  batches: Batch[];
  sent: number;
  acked: number;
  /** The name of the last error: a code of `producer.retry` or `producer.failed`. Cleared by the next ack. */
  error: string | null;
}

export interface Batch {
  id: number;
  part: Part;
  recs: Rec[];
  bytes: number;
  opened_us: number;
  /** The broker to which the batch is in flight. `sent_us` is when it was sent. */
  to: number | null;
  sent_us: number | null;
  attempt: number;
  base_seq: number | null;
}

export interface Group {
  id: string;
  topic: string;
  /**
   * Kafka's group state, such as Stable or Reconciling. The value is `Unknown` if a live group's coordinator does not
   * respond.
   */
  state: string;
  /** The generation or group epoch. -1 for a live classic group, because no API exposes its generation. */
  gen: number;
  commit: CommitMode | null;
  process_us: number | null;
  is_static: boolean;
  is_idempotent: boolean;
  role: GroupRole | null;
  external: string | null;
  /** The topic that the group writes to. */
  output: string | null;
  is_transactional: boolean;
  commit_interval_us: number;
  schema: OrderSchema | null;
  on_error: ErrorPolicy;
  dead_letters: string | null;
  /** All settings, including defaults. */
  config: Config;
  coordinator: number | null;
  offsets_partition: number;
  session_us: number;
  members: Member[];
  /** One entry per partition of the topic. */
  offsets: GroupOffset[];
  /** The group's last 12 records in `__consumer_offsets`, oldest first. Empty for the live cluster. */
  commits: CommitRecord[];
  /** The total lag over all partitions. `null` if unknown, which happens only for the live cluster. */
  lag: number | null;
  /** The sum of the per-second lag samples, excluding records that were processed but not yet committed. */
  lag_area: number;
  /** The number of members without a partition. */
  idle: number;
  delivered: number;
  processed: number;
  /** Records that were redelivered to the group. */
  duplicates: number;
  /**
   * Records that took effect twice in the external system, because they were reprocessed or repeat an earlier record.
   * `absorbed` counts the repeats that an idempotent system ignored instead.
   */
  applied_twice: number;
  absorbed: number;
  /** Records that were committed but never processed because their consumer stopped. */
  skipped: number;
  /** Failed attempts to deserialize a record. */
  deserialization_errors: number;
  /**
   * Records that could not be deserialized and were skipped (`discarded`) or copied to the dead letter topic
   * (`dead_lettered`).
   */
  discarded: number;
  dead_lettered: number;
  /** Records that were processed after a later record with the same key. */
  out_of_order: number;
  /** Records that were processed after a later record from another partition, which Kafka allows. */
  overtaken: number;
  rebalances: number;
  /** The latest rebalance. `paused_us` is the total time that the partitions spent without an owner. */
  rebalance: { began_us: number; ended_us: number | null; reason: string; moved: Move[]; paused_us: number } | null;
}

/** A record of `__consumer_offsets`. Its key is the group, the topic and `partition`; its value is `committed`. */
export interface CommitRecord {
  /** The record's offset in `__consumer_offsets`. */
  offset: number;
  partition: number;
  committed: number;
  /** Whether the coordinator's log cleaner has removed the record. */
  is_compacted: boolean;
}

export interface Move {
  partition: number;
  from: string | null;
  to: string;
}

export interface Member {
  id: string;
  /**
   * paused: has revoked all partitions for a rebalance. out: is running but is not a member. dead: has stopped, but
   * keeps its partitions until its session expires.
   */
  state: "joining" | "active" | "idle" | "paused" | "out" | "dead";
  assigned: number[];
  faults: ActiveFault[];
  last_heartbeat_us: number | null;
  processed: number;
  /** Why the consumer is not progressing. Cleared by the next record that it processes. */
  error: "DESERIALIZATION_ERROR" | "REGISTRY_UNAVAILABLE" | null;
}

export interface GroupOffset {
  /** The partition index. */
  id: number;
  owner: string | null;
  /** The broker that the owner last fetched from. */
  from: number | null;
  /** The next offset to read after a restart. */
  committed: number | null;
  /** The next offset that a poll returns. */
  position: number | null;
  last_processed: number | null;
  /** All lower offsets have been delivered at least once. */
  delivered_to: number;
  /** The latest range of offsets that was delivered again (`to` is exclusive). */
  redelivered: { from: number; to: number } | null;
  /** The offset that was sent to the open transaction. It becomes `committed` if the transaction commits. */
  pending: number | null;
  /** The offset of the last record that could not be deserialized. */
  poisoned: number | null;
  /**
   * The log end offset minus the committed offset, or minus the group's starting offset if nothing is committed. For
   * the live cluster, this is the lag reported by `api/v1/groups`, or `null` if unknown.
   */
  lag: number | null;
  /** The open transaction that blocks the group's next record. Only the live cluster reports it. */
  blocked_by?: BlockingTransaction;
}

/** An open transaction that `read_committed` consumers cannot read past. */
export interface BlockingTransaction {
  producer_id: number;
  /** `null` if no transaction coordinator reported the id. */
  transactional_id: string | null;
  /** Whether the transaction is hanging, which means that no coordinator will commit or abort it. */
  is_hanging: boolean;
}

/** The outcomes of all sends, counted in records. */
export interface Ledger {
  sent: number;
  acked: number;
  /** Records whose send failed permanently, or whose producer crashed before the acknowledgement. */
  rejected: number;
  retried: number;
  lost_acked: number;
  /** Records sent with acks=0 that are not in any leader's log. */
  lost_unacked: number;
  /** Records that appear twice in one log. */
  stored_twice: number;
  /** Records truncated from replicas. */
  truncated: number;
  /** The longest time from `send` to an acknowledgement. */
  longest_wait_us: number;
}
