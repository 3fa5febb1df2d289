// What the page and a world say to each other, version 1. `docs/explorer-contract.md` explains it; `crates/explorer` is the other side.
//
// Times are microseconds since the run began. End offsets are exclusive. `null` means none or unknown; 0 never does.

/** `broker:2`, `ctrl:101`, `prod:Orders`, `group:billing`, `cons:billing/C1`, `topic:orders`, `part:orders/0`, `rep:orders/0@2`, `cluster`. */
export type Id = string;
/** A partition: `orders/0`. */
export type Part = string;
/** The records of a run are numbered 1, 2, 3, ... in the order in which they are sent. */
export type Rec = number;
/** Settings under Kafka's names. */
export type Config = Record<string, string>;

// Requests. A carrier adds `id`; the reply is `{re: id, ok: true, ...}` or `{re: id, ok: false, err: Refusal}`.

export interface Operations {
  /** The scenarios, in the order of the menu. Needs no world. */
  catalogue: [object, { engine: string; limits: Limits; scenarios: Scenario[] }];
  /** Begins a world, at time 0: topics exist and groups are stable. Later commands of `run.commands` happen when their time comes. */
  init: [{ run: Run }, { engine: string; limits: Limits; spec: Spec; frame: Frame }];
  /**
   * Moves forward or back to `t_us`, after all events of that time; with `seq`, right after that event instead.
   * With `stop`, the move ends right after the first event on its way that matches one of the filters: that is how one steps.
   * A long move into the future is cut short (`frame.stopped` is "busy"): ask again.
   */
  go: [{ t_us: number; seq?: number; stop?: Filter[] }, { frame: Frame }];
  /** Does something now. In the past, that drops the recorded future and the later commands. `run` has all commands so far. */
  command: [{ cmd: Command }, { frame: Frame; run: Run }];
  /** Says what later frames carry in `recent` and `told`. */
  watch: [{ list?: Filter[]; rec?: Rec | null }, { frame: Frame }];
  /** An event, its first cause, that one's first cause, and so on to a root. */
  why: [{ seq: number }, { chain: Event[] }];
  /** The newest matching events up to now (at most 2,000), oldest first. */
  events: [{ list: Filter[]; limit: number }, { events: Event[] }];
}

export interface Refusal {
  code: "BAD_REQUEST" | "INVALID_SPEC" | "INVALID_TARGET" | "REFUSED" | "LIMIT" | "NO_WORLD";
  /** A sentence for people. */
  msg: string;
}

export type Limits = Record<
  "brokers" | "topics" | "partitions" | "rf" | "producers" | "groups" | "members" | "rate" | "send_count" | "commands" | "duration_us",
  number
>;

export interface Scenario {
  slug: string;
  name: string;
  summary: string;
  /** The first one is the default. */
  variants: { id: string; name: string }[];
}

/** All that fixes a run: the content of a run file and of a permalink. It names a `scenario` or has a `spec`. */
export interface Run {
  v: 1;
  scenario?: string;
  spec?: Spec;
  variant?: string;
  /** Replaces the seed of the spec. */
  seed?: number;
  commands?: { at_us: number; cmd: Command }[];
  /** The moment that was saved, its digest, and the version that made it. `ottla sim replay` compares them. */
  t_us?: number;
  seq?: number;
  digest?: string;
  engine?: string;
}

/** An event matches if all that is given holds. */
export interface Filter {
  /** One of these kinds. `producer.` stands for all kinds that begin so. */
  kinds?: string[];
  /** This level or a higher one. */
  level?: Level;
  /** The event concerns this thing, or a part of it. */
  about?: Id;
  /** The event's `recs` has this record. */
  rec?: Rec;
  /** These fields of `d` have these values. */
  d?: Record<string, unknown>;
}

export interface Frame {
  v: 1;
  t_us: number;
  /** The last event that has happened. */
  seq: number;
  /** Why the move ended: at its time, at a `stop` event (`event`), cut short, or at the limit of a run. */
  stopped: "time" | "event" | "busy" | "limit";
  /** The event `seq`. */
  event: Event;
  /** How far the run is recorded. */
  recorded_us: number;
  /** Of all events up to `seq`. */
  digest: string;
  state: State;
  /** The last 200 events that a move forward or a command passed, oldest first. */
  events: Event[];
  /** The last 20 events that match `watch.list` (at first: level "info"), newest first. */
  recent: Event[];
  /** The events of the record `watch.rec` so far, oldest first. */
  told: Event[];
  /** For the time line, of all that is recorded. */
  flags: { t_us: number; seq: number; text: string; is_fault: boolean }[];
  /** While a fault lasted. */
  troubles: { from_us: number; until_us: number | null }[];
}

// Specs

export interface Spec {
  v: 1;
  name: string;
  summary?: string;
  seed?: number;
  /** The scene that shows it best. */
  stage?: "cluster" | "replication" | "groups" | "offsets" | "produce";
  /** The length of the time line at first. The acts must be over by then. Default: 60 s. */
  duration_us?: number;
  /** Brokers have the ids 1, 2, ...; controllers (1 or 3) run on machines of their own, with the ids 101, 102, 103. */
  cluster: { brokers: number; controllers?: number; racks?: string[]; config?: Config };
  topics: TopicSpec[];
  producers?: ProducerSpec[];
  groups?: GroupSpec[];
  /** Commands at fixed times. */
  script?: { at_us: number; cmd: Command }[];
  /** The story. Each act waits for the one before. */
  acts?: Act[];
  /** What must hold after the last act, such as `ledger.lost_acked == 0`. */
  expect?: { that: string; says: string; only?: string[] }[];
  /** Figures by which variants are compared. */
  results?: { label: string; value: string }[];
  /** The same story with other settings: `set` maps JSON pointers into the spec to values. */
  variants?: { id: string; name: string; set?: Record<string, unknown> }[];
}

export interface TopicSpec {
  id: string;
  partitions: number;
  rf: number;
  /** For each partition its brokers, the leader first. Default: partition p begins at broker p + 1. */
  replicas?: number[][];
  config?: Config;
}

export interface ProducerSpec {
  id: string;
  topic: string;
  /** The second line on the stage, such as "key=userId". */
  note?: string;
  /** Records a second. Default 0: it sends on command only. */
  rate?: number;
  /** It stops after so many records of its own. */
  limit?: number;
  keys?: Keys;
  /**
   * `acks`, `enable.idempotence` (default: on with acks=all), `linger.ms`, `batch.size`, `retries`, `retry.backoff.ms`, `request.timeout.ms`,
   * `delivery.timeout.ms`, `metadata.max.age.ms`, `partitioner` (murmur2, crc32, round_robin; the first two are sticky without a key).
   */
  config?: Config;
}

export type Keys =
  | { dist: "none" }
  | { dist: "counter"; prefix: string; from: number }
  | { dist: "uniform"; prefix: string; n: number }
  /** `percent` of the records have `key`, with one of `salts` endings if that is above 1; the others are uniform. */
  | { dist: "hot"; key: string; percent: number; salts?: number; prefix: string; n: number };

/** After each poll's records are processed; before they are; every `auto.commit.interval.ms`; or poll, process and commit on command only. */
export type CommitMode = "sync" | "before" | "auto" | "manual";

export interface GroupSpec {
  id: string;
  topic: string;
  /** They are called C1, C2, ... */
  members: number;
  commit?: CommitMode;
  /** How long one record takes. Default: 2 ms. */
  process_us?: number;
  /** Members have a `group.instance.id`. */
  is_static?: boolean;
  /**
   * `group.protocol` (classic, consumer), `partition.assignment.strategy` (range, roundrobin, sticky, cooperative-sticky), `group.remote.assignor`
   * (range, uniform), `auto.offset.reset`, `session.timeout.ms`, `heartbeat.interval.ms`, `max.poll.interval.ms`, `max.poll.records`,
   * `auto.commit.interval.ms`, `request.timeout.ms`, `metadata.max.age.ms`, `client.rack`.
   */
  config?: Config;
}

export interface Act {
  id: string;
  /** Only in these variants. */
  only?: string[];
  /** It begins at the first moment at which all that is given holds. `after_us` counts from the act before. */
  when?: { event?: Filter; that?: string; after_us?: number };
  /** The two sentences. `{groups.billing.lag}` and `{event.to}` stand for values of the state and of the event's `d`. */
  say?: [string, string];
  /** The subject of the sentence: an id, or `rec:17`. */
  ink?: string;
  do?: Command[];
}

/**
 * | fault | of a broker or controller | of a consumer |
 * |---|---|---|
 * | crash | the machine falls silent: only the missing heartbeats tell | it dies without a word |
 * | kill | the process dies and its sockets close: Ottla notices at once | |
 * | wipe | as kill, and its disk is lost | |
 * | stop | it hands over and stops | it commits and leaves |
 * | freeze | it stands still | it stops polling, and its heartbeats go on |
 * | slow | what other brokers send it takes `delay_us` (default 2 s) longer | a record takes `delay_us` (default 1 s) |
 * | cut | nothing passes between it and `from` (default "all") | the same, also for a producer |
 * | deaf | as cut, but what it sends arrives | the same, also for a producer |
 */
export type Fault = "crash" | "kill" | "wipe" | "stop" | "freeze" | "slow" | "cut" | "deaf";

/** A `target` is an id, or `leader:orders/1`, `owner:billing/1` (who reads P1), `coordinator:billing`, `ctrl:active`. */
export type Command =
  /** Without `key` the producer's own keys are used; `null` is no key. */
  | { type: "send"; prod: string; key?: string | null; value?: string; count?: number; partition?: number }
  /**
   * Of a topic: `partitions` or a topic config. Of a producer: `rate`, `keys` or a config. Of a group: `members`, `commit`, `process_us`,
   * `is_static` or a config. A client starts anew for a new config. To change `rf`, begin another world.
   */
  | { type: "set"; target: Id; key: string; value: string | number | boolean | Keys }
  | { type: "add"; what: "broker" }
  | { type: "add"; what: "topic"; spec: TopicSpec }
  | { type: "add"; what: "producer"; spec: ProducerSpec }
  | { type: "add"; what: "group"; spec: GroupSpec }
  | { type: "add"; what: "member"; group: string }
  /** A producer, a group, a consumer, or a broker without replicas. A partition is refused, with the reason. */
  | { type: "remove"; target: Id }
  | { type: "fault"; fault: Fault; target: Id; from?: "all" | "nodes" | "brokers" | "controllers" | "clients" | Id; delay_us?: number }
  /** Ends every fault of the target, and starts it if it does not run. `cluster` heals everything. */
  | { type: "heal"; target: Id }
  /** For a consumer whose group's commit mode is "manual". A commit is of the position. */
  | { type: "poll" | "process"; target: Id; count?: number }
  | { type: "commit"; target: Id }
  /** A consumer or a whole group goes to an offset, on one partition or all. */
  | { type: "seek"; target: Id; partition?: number; to: number | "earliest" | "latest" }
  | { type: "elect"; target: Id; unclean?: boolean };

// State. `GET api/v1/state` gives the same shape for the live cluster.

/** The answer to `GET api/v1/state`. A group that reads several topics is in `state` once for each. */
export interface Live {
  v: 1;
  t_us: number;
  /** `node` has answered, and clients reach the cluster at `bootstrap`. */
  cluster: { id: string; version: string; node: number; bootstrap: string };
  state: State;
  /** How many of each are not in `state`, whose size is bounded. */
  omitted: { topics: number; partitions: number; groups: number };
}

export interface State {
  src: "sim" | "live";
  controller: { active: number | null; epoch: number; voters: { id: number; faults: ActiveFault[] }[] };
  brokers: Broker[];
  /** Without internal topics. */
  topics: Topic[];
  producers: Producer[];
  groups: Group[];
  ledger: Ledger;
  /** Metrics under Kafka's names. `from` is the value before the last movement, which ended at `moved_us`. */
  metrics: { id: string; value: number; from: number; moved_us: number | null }[];
  /** The last act that has said something. */
  story: { id: string; say: [string, string]; ink: string | null; t_us: number } | null;
  /** There once the last act is over. */
  ending: Ending | null;
}

export interface Ending {
  expect: { that: string; says: string; holds: boolean; found: string }[];
  results: { label: string; value: string }[];
}

export interface ActiveFault {
  fault: Fault;
  since_us: number;
  /** Of a cut. */
  from: string | null;
}

export interface Broker {
  id: number;
  rack: string | null;
  /** Its process runs. */
  is_running: boolean;
  /** The controller counts it as gone. */
  is_fenced: boolean;
  faults: ActiveFault[];
  /** When the controller last heard it, and how long it waits. */
  heard_us: number | null;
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
  /** `null`: the partition is offline. */
  leader: number | null;
  epoch: number;
  isr: number[];
  elr: number[];
  /** Of the leader, or of the last one. */
  start: number;
  hw: number;
  leo: number;
  /** The preferred leader first. */
  replicas: Replica[];
  /** The last 12 records that were acknowledged and are lost. */
  lost: Cell[];
  /** Records a second; only for the live cluster. */
  rate: number | null;
}

export interface Replica {
  /** Its broker. */
  id: number;
  start: number;
  /** Unknown only in the live cluster. */
  leo: number | null;
  /** When the leader last saw that this follower had everything. */
  caught_up_us: number | null;
  /** The base offsets of its segments. */
  segments: number[];
  /** Its last 12 records, oldest first. None in the live cluster. */
  tail: Cell[];
}

export interface Cell {
  offset: number;
  rec: Rec;
  key: string | null;
  /** The leader epoch in which it was written. */
  epoch: number;
}

export interface Producer {
  id: string;
  topic: string;
  note: string | null;
  rate: number;
  keys: Keys;
  /** Every setting, defaults too. */
  config: Config;
  pid: number | null;
  faults: ActiveFault[];
  /** Those that have not ended, oldest first. */
  batches: Batch[];
  sent: number;
  acked: number;
  /** The name of the last error, until the next acknowledgement. */
  error: string | null;
}

export interface Batch {
  id: number;
  part: Part;
  recs: Rec[];
  bytes: number;
  opened_us: number;
  /** The broker whose answer it waits for, and since when. */
  to: number | null;
  sent_us: number | null;
  attempt: number;
  base_seq: number | null;
}

export interface Group {
  id: string;
  topic: string;
  /** Kafka's word: Empty, PreparingRebalance, CompletingRebalance, Reconciling, Stable. */
  state: string;
  /** -1 for a classic group of the live cluster: no request tells it. */
  gen: number;
  commit: CommitMode | null;
  process_us: number | null;
  is_static: boolean;
  /** Every setting, defaults too. */
  config: Config;
  coordinator: number | null;
  offsets_partition: number;
  session_us: number;
  members: Member[];
  /** One for each partition of the topic. */
  offsets: GroupOffset[];
  /** The sum over the partitions. */
  lag: number;
  /** The lag of every second so far, added up, without records that were processed and only waited for their commit. */
  lag_area: number;
  /** How many members have no partition. */
  idle: number;
  delivered: number;
  processed: number;
  /** Records that were delivered to the group again. */
  duplicates: number;
  /** Records that were committed, and lost with a consumer before it had processed them. */
  skipped: number;
  /** Records that were processed after a later one with the same key. */
  out_of_order: number;
  rebalances: number;
  /** The last one. `paused_us` adds up how long each partition had no reader. */
  rebalance: { began_us: number; ended_us: number | null; reason: string; moved: Move[]; paused_us: number } | null;
}

export interface Move {
  partition: number;
  from: string | null;
  to: string;
}

export interface Member {
  id: string;
  /** "paused": it has given up all for a rebalance. "out": it runs, and is no member. A dead one keeps its partitions until its session ends. */
  state: "joining" | "active" | "idle" | "paused" | "out" | "dead";
  assigned: number[];
  faults: ActiveFault[];
  heard_us: number | null;
  processed: number;
}

export interface GroupOffset {
  /** The partition. */
  id: number;
  owner: string | null;
  /** The broker that the owner last read from. */
  from: number | null;
  /** The next offset to read after a restart. */
  committed: number | null;
  /** The next offset that a poll gives. */
  position: number | null;
  last_processed: number | null;
  /** Everything below was delivered at least once. */
  delivered_to: number;
  /** Log end minus committed; without a commit, minus where the group began to read. */
  lag: number;
}

/** What producers were told, in records. */
export interface Ledger {
  sent: number;
  acked: number;
  /** The producer gave up. */
  rejected: number;
  retried: number;
  lost_acked: number;
  /** Never acknowledged (acks=0), and in no leader's log. */
  lost_unacked: number;
  /** Stored twice in one log. */
  stored_twice: number;
  /** Cut from replicas. */
  truncated: number;
  /** The longest time from `send` to an acknowledgement. */
  longest_wait_us: number;
}

// Events

/** Heartbeats and samples; the way of each record; changes of roles; faults and losses. */
export type Level = "trace" | "info" | "notice" | "alarm";

export type Event = { [K in keyof Details]: EventOf<K> }[keyof Details];

export interface EventOf<K extends keyof Details> {
  seq: number;
  t_us: number;
  kind: K;
  /** Where it happened. */
  node: Id;
  /** Its subject. */
  on: Id;
  /** Earlier events, the main cause first. Empty for a root: the spec, a command, a timer. */
  cause: number[];
  level: Level;
  /** A short sentence without a full stop. After "because", lower its first letter if it begins with "The" or "You". */
  text: string;
  /** The records that it concerns. */
  recs: Rec[];
  d: Details[K];
}

type OfBatch = { prod: string; batch: number; part: Part };
type OfReplica = { part: Part; broker: number };
type OfMember = { group: string; member: string };

export interface Details {
  "run.began": object;
  /** Any command but a fault or its healing. */
  "command.given": { cmd: Command; by: "you" | "story" };
  /** A command of the story or of a replay could not be done, or the cluster said no. */
  "command.refused": { reason: string };
  "fault.injected": { fault: Fault; target: Id; from: string | null; by: "you" | "story" };
  "fault.cleared": { target: Id; by: "you" | "story" };
  "thing.removed": { target: Id };
  /** A node or a consumer cannot go on, or an invariant does not hold. */
  "node.failed": { reason: string };

  "ctrl.added": { ctrl: number };
  "ctrl.elected": { ctrl: number; epoch: number };
  /** The active controller has lost its majority. */
  "ctrl.resigned": { ctrl: number };
  "broker.added": { broker: number; rack: string | null; session_us: number };
  "broker.started": { broker: number };
  "broker.stopped": { broker: number };
  "broker.fenced": { broker: number };
  "broker.unfenced": { broker: number };
  /** `from` is a broker or a consumer. */
  "heartbeat.received": { from: Id };
  "heartbeat.missed": { from: Id; session_us: number };
  /** The controller sees that a broker's process has ended. */
  "connection.closed": { broker: number };

  "topic.configured": { topic: string; min_isr: number; lag_max_us: number; config: Config };
  "part.created": { part: Part; replicas: number[]; leader: number | null; isr: number[] };
  "leader.elected": { part: Part; from: number | null; to: number; epoch: number; clean: boolean };
  "part.offline": { part: Part; epoch: number };
  "isr.shrunk": OfReplica & { isr: number[] };
  "isr.expanded": OfReplica & { isr: number[] };
  "elr.changed": { part: Part; elr: number[] };

  "producer.configured": { spec: ProducerSpec };
  "producer.send": { prod: string; key: string | null; value: string };
  "producer.serialized": { prod: string; key_bytes: number | null; value_bytes: number };
  "producer.partitioned": {
    prod: string;
    part: Part;
    how: "murmur2" | "crc32" | "sticky" | "round_robin" | "explicit";
    hash: number | null;
    masked: number | null;
    n: number;
  };
  /** The record is in a batch that has `count` records and `bytes` now. */
  "producer.batched": OfBatch & { count: number; bytes: number };
  "producer.request": OfBatch & {
    to: number;
    acks: string;
    pid: number | null;
    base_seq: number | null;
    attempt: number;
    /** Why the batch left, and how old it was. */
    reason: "size" | "linger" | "flush";
    age_us: number;
  };
  /** With acks=0 there is no `base_offset`, and nobody has promised anything. */
  "producer.acked": OfBatch & { from: number; base_offset: number | null; latency_us: number };
  "producer.retry": OfBatch & { code: string };
  "producer.failed": { prod: string; batch: number | null; code: string };
  /** A leader knew a batch by its sequence number, and did not store it again. */
  "log.deduplicated": OfReplica & { base: number };

  /** A leader stores records. `twice` of them were in its log already. */
  "log.appended": OfReplica & { base: number; leo: number; epoch: number; twice: number };
  /** A follower copies them. */
  "log.copied": OfReplica & { from: number; base: number; leo: number; epoch: number };
  "log.rolled": OfReplica & { segment: number };
  "log.truncated": OfReplica & { from: number; to: number; tail: Cell[] };
  "log.expired": OfReplica & { new_start: number; reason: string };
  "follower.caught_up": OfReplica & { at_us: number };
  "hw.advanced": { part: Part; from: number; to: number };
  /** Records are in no leader's log any more, or never got there. */
  "loss.detected": { part: Part; acked: boolean; cells: Cell[] };

  "group.configured": { spec: GroupSpec; offsets_partition: number; session_us: number };
  "coordinator.moved": { group: string; to: number | null };
  "group.state": { group: string; state: string; gen: number };
  "member.joined": OfMember;
  /** With `is_former`, the consumer has started or joined again since: it is its former membership that ends. */
  "member.left": OfMember & { reason: string; is_former: boolean };
  "member.expired": OfMember & { reason: string; is_former: boolean };
  "rebalance.started": { group: string; reason: string };
  /** Every partition has its reader again. */
  "rebalance.finished": { group: string; gen: number; moved: Move[]; paused_us: number };
  "consumer.started": OfMember;
  /** `skipped`: records that it had committed and not processed. */
  "consumer.stopped": OfMember & { skipped: number };
  /** It has not polled for `max.poll.interval.ms`, and leaves. */
  "consumer.stalled": OfMember;
  /** All partitions that it has now. */
  "consumer.assigned": OfMember & { partitions: number[] };
  "consumer.revoked": OfMember & { partitions: number[]; is_lost: boolean };
  "consumer.positioned": OfMember & { part: Part; offset: number; why: "committed" | "earliest" | "latest" | "out_of_range" | "seek" };
  /** A poll gave it the records from `offset` to before `next`. The group had `again` of them before. */
  "consumer.polled": OfMember & { part: Part; from: number; offset: number; next: number; again: number };
  "consumer.processed": OfMember & { part: Part; offset: number; is_out_of_order: boolean };
  "commit.requested": OfMember & { part: Part; offset: number };
  "commit.failed": OfMember & { code: string };
  "commit.stored": { group: string; part: Part; offset: number };
  /** Every second. `processed` counts since the beginning. */
  "lag.sampled": { group: string; lag: number; processed: number };

  "story.act": { id: string; say: [string, string]; ink: string | null };
  "story.ended": Ending;
}
