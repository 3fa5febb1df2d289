// The specification of a simulated cluster, and the commands that act on it.

import type { Config, Id } from "./names";
import type { Filter } from "./requests";

export interface Spec {
  v: 1;
  name: string;
  summary?: string;
  seed?: number;
  /** The scene used to display the spec. */
  stage?: "cluster" | "replication" | "groups" | "offsets" | "produce" | "pipeline";
  /** The initial length of the timeline. All steps must finish within it. Default: 60 s. */
  duration_us?: number;
  /** Broker ids start at 1. Controllers (1 or 3) run on dedicated nodes with ids starting at 101. */
  cluster: { brokers: number; controllers?: number; racks?: string[]; config?: Config };
  /** Runs a schema registry, which stores its state in the topic `_schemas`. Default compatibility: BACKWARD. */
  registry?: { compatibility?: Compatibility };
  topics: TopicSpec[];
  producers?: ProducerSpec[];
  groups?: GroupSpec[];
  /** Commands at fixed times. */
  script?: { at_us: number; cmd: Command }[];
  /** The scenario's steps, which run in order. */
  steps?: Step[];
  /** Conditions that must hold after the last step, such as `ledger.lost_acked == 0`. */
  expect?: { that: string; description: string; only?: string[] }[];
  /** Values reported at the end, for comparing variants. */
  results?: { label: string; value: string }[];
  /** Versions of the scenario with different settings. `set` overrides values in the spec, keyed by JSON pointer. */
  variants?: { id: string; name: string; set?: Record<string, unknown> }[];
}

export type Compatibility = "BACKWARD" | "FORWARD" | "FULL" | "NONE";

/**
 * A version of the Avro record `Order`.
 *
 * | version | fields | reads `base` | is read by `base` |
 * |---|---|---|---|
 * | base | `id: string`, `amount: int` | yes | yes |
 * | optional_field | adds `coupon: ["null", "string"]` with the default null | yes | yes |
 * | required_field | adds `currency: string` without a default | no | yes |
 * | changed_type | `amount: string` | no | no |
 */
export type OrderSchema = "base" | "optional_field" | "required_field" | "changed_type";

export interface TopicSpec {
  id: string;
  partitions: number;
  rf: number;
  /** The replica assignment of each partition, leader first. By default, leaders are assigned round-robin. */
  replicas?: number[][];
  config?: Config;
}

export interface ProducerSpec {
  id: string;
  topic: string;
  /** A caption shown below the producer's name, such as "key=userId". */
  note?: string;
  /** Records per second. With the default of 0, the producer sends only on command. */
  rate?: number;
  /** The producer stops after generating this many records. */
  limit?: number;
  keys?: Keys;
  /**
   * Simulates a Kafka Connect source connector that reads this external table. Rows keep arriving at `rate` while the
   * connector is down. The connector stores its source offset every 2 s. After a crash, it resends the rows that follow
   * the stored offset.
   */
  source?: string;
  /**
   * Serializes values with this schema, which the producer first registers under `<topic>-value`. Requires a registry.
   */
  schema?: OrderSchema;
  /**
   * Supports `acks`, `enable.idempotence` (default: on with acks=all), `linger.ms`, `batch.size`, `retries`,
   * `retry.backoff.ms`, `request.timeout.ms`, `delivery.timeout.ms`, `metadata.max.age.ms` and `partitioner` (murmur2,
   * crc32 or round_robin; the first two are sticky for records without a key).
   */
  config?: Config;
}

export type Keys =
  | { dist: "none" }
  | { dist: "counter"; prefix: string; from: number }
  | { dist: "uniform"; prefix: string; n: number }
  /**
   * `percent` of the records use `key`. If `salts` > 1, the key gets one of `salts` different suffixes. The keys of the
   * other records are uniformly distributed.
   */
  | { dist: "hot"; key: string; percent: number; salts?: number; prefix: string; n: number };

/**
 * When a consumer commits.
 *
 * - sync: after processing the records of each poll
 * - before: before processing them
 * - auto: during a poll, every `auto.commit.interval.ms`
 * - background: like auto, but another thread processes the records, so a commit can include unprocessed ones
 * - manual: on command; the consumer also polls and processes only on command
 */
export type CommitMode = "sync" | "before" | "auto" | "background" | "manual";

export type GroupRole = "sink" | "processor";

/**
 * What a consumer does with a record that it cannot deserialize.
 *
 * - crash: commits the preceding records and exits; a supervisor restarts the consumer after 2 s
 * - skip: continues with the next record
 * - dead_letter: copies the record to the topic `dead_letters`, and continues
 */
export type ErrorPolicy = "crash" | "skip" | "dead_letter";

export interface GroupSpec {
  id: string;
  topic: string;
  /** The number of consumers, which are named C1, C2, ... */
  members: number;
  commit?: CommitMode;
  /** The processing time per record. Default: 2 ms. */
  process_us?: number;
  /** Members have a `group.instance.id`. */
  is_static?: boolean;
  /** The external system deduplicates records by id. */
  is_idempotent?: boolean;
  /** What the group stands in for: a Kafka Connect sink connector, or a stream processor. Affects only the drawing. */
  role?: GroupRole;
  /** The name of the external system that the consumers write to, such as "email". Affects only the drawing. */
  external?: string;
  /**
   * Each processed record yields one record with the same key in `topic`, serialized with `schema` if that is set. A
   * `sync` commit waits for these records to be acknowledged.
   */
  output?: { topic: string; schema?: OrderSchema };
  /**
   * Each consumer commits its output and its offsets in one transaction, with the transactional id
   * `<group>-<member>`. Requires the commit mode `sync` or `manual`. `transaction.timeout.ms` is 10 s.
   */
  is_transactional?: boolean;
  /** In `sync` mode, the minimum time from processing a record to committing it. Default: 0. */
  commit_interval_us?: number;
  /** Deserializes values with this reader schema. Requires a registry. */
  schema?: OrderSchema;
  /** Default: "crash". */
  on_error?: ErrorPolicy;
  /** The topic for `on_error: "dead_letter"`. */
  dead_letters?: string;
  /**
   * Supports `group.protocol` (classic, consumer), `partition.assignment.strategy` (range, roundrobin, sticky,
   * cooperative-sticky), `group.remote.assignor` (range, uniform), `auto.offset.reset`, `session.timeout.ms`,
   * `heartbeat.interval.ms`, `max.poll.interval.ms`, `max.poll.records`, `auto.commit.interval.ms`,
   * `request.timeout.ms`, `metadata.max.age.ms`, `client.rack` and `isolation.level` (default: read_uncommitted).
   */
  config?: Config;
}

export interface Step {
  id: string;
  /** Restricts the step to these variants. */
  only?: string[];
  /** The step starts as soon as all given conditions hold. `after_us` is relative to the previous step. */
  when?: { event?: Filter; that?: string; after_us?: number };
  /**
   * Two sentences of narration. A placeholder such as `{groups.billing.lag}` shows the value in the current frame.
   * `{groups.billing.lag|record}` appends a noun, in the plural unless the value is 1. `{then.groups.billing.lag}` is
   * the value when the step began, and `{event.to}` is a field of the event that triggered the step.
   */
  text?: [string, string];
  /**
   * The conditions under which `text` is true, such as `topics.orders.partitions.1.leader == event.to`. They are
   * checked in every frame.
   */
  requires?: string[];
  /** The subject of the narration: an entity id, or a record such as `rec:17`. */
  highlight?: string;
  /** A multiple-choice question for the user. `answered_in` is the later step whose narration gives the answer. */
  quiz?: { question: string; choices: string[]; answered_in: string };
  do?: Command[];
}

/**
 * A fault to inject. `delay_us` defaults to 2 s for a broker or controller, and to 1 s for a consumer.
 *
 * | fault | broker or controller | consumer |
 * |---|---|---|
 * | crash | the machine stops; detected only by missed heartbeats | stops without leaving the group |
 * | kill | the process dies and its sockets close; detected immediately | |
 * | wipe | like kill, and the disk is lost | |
 * | stop | controlled shutdown | commits and leaves the group |
 * | freeze | the process is suspended | stops polling but keeps sending heartbeats |
 * | slow | messages from brokers (controller: from all nodes) arrive `delay_us` late | each record takes `delay_us` |
 * | cut | partitioned from `from` (default "all") | same; also applies to producers |
 * | deaf | like cut, but only inbound messages are dropped | same; also applies to producers |
 *
 * A producer can also crash, which loses the records in its buffer. The registry can crash or be cut.
 */
export type Fault = "crash" | "kill" | "wipe" | "stop" | "freeze" | "slow" | "cut" | "deaf";

/**
 * A `target` is an entity id or a role: `leader:orders/1`, `owner:billing/1` (the consumer that owns P1),
 * `coordinator:billing`, `txn-coordinator:enricher-C1` or `ctrl:active`.
 */
export type Command =
  /**
   * If `key` is omitted, the producer generates keys; if it is `null`, the records have no key. `to` names a broker
   * that the producer treats as the leader, and requires `partition`. If the producer has a schema, `value` is JSON,
   * which the serializer rejects unless it matches the schema. `is_raw` bypasses the serializer, which yields a poison
   * pill.
   */
  | {
      type: "send";
      prod: string;
      key?: string | null;
      value?: string;
      count?: number;
      partition?: number;
      to?: number;
      is_raw?: boolean;
    }
  /**
   * Changes a setting. Topic: `partitions` or a topic config. Producer: `rate`, `keys`, `schema` or a config. Group:
   * `members`, `commit`, `process_us`, `is_static`, `is_idempotent`, `is_transactional`, `commit_interval_us`,
   * `schema`, `on_error` or a config. Registry: `compatibility`. Cluster: `latency_us`. `null` removes a schema. A
   * client restarts when its config changes. Changing `rf` requires a new run.
   */
  | { type: "set"; target: Id; key: string; value: string | number | boolean | Keys | null }
  | { type: "add"; what: "broker" }
  | { type: "add"; what: "topic"; spec: TopicSpec }
  | { type: "add"; what: "producer"; spec: ProducerSpec }
  | { type: "add"; what: "group"; spec: GroupSpec }
  | { type: "add"; what: "member"; group: string }
  /** Removes a producer, a group, a consumer, or a broker without replicas. Removing a partition is rejected. */
  | { type: "remove"; target: Id }
  | {
      type: "fault";
      fault: Fault;
      target: Id;
      from?: "all" | "nodes" | "brokers" | "controllers" | "clients" | Id;
      delay_us?: number;
    }
  /** Clears all faults of the target and restarts it if it is stopped. The target `cluster` heals everything. */
  | { type: "heal"; target: Id }
  /** `poll`, `process` and `commit` require the commit mode "manual". `commit` commits the current position. */
  | { type: "poll" | "process"; target: Id; count?: number }
  | { type: "commit"; target: Id }
  /**
   * Aborts an open transaction. For a consumer or group, the application aborts and rewinds to its committed offsets.
   * For `txn:<id>`, an operator terminates the transaction, which fences its producer.
   */
  | { type: "abort"; target: Id }
  /**
   * Moves the position of a consumer or a whole group, on one or all partitions: to an offset, to either end of the
   * log, to the first record sent at or after `t_us`, or backward by `back` records.
   */
  | {
      type: "seek";
      target: Id;
      partition?: number;
      to: number | "earliest" | "latest" | { t_us: number } | { back: number };
    }
  /**
   * Advances every wall clock, so that records age and retention applies. The run's time and all timeouts are
   * unaffected.
   */
  | { type: "skip"; days: number }
  | { type: "elect"; target: Id; unclean?: boolean };
