// The specification of a simulated cluster, and the commands that act on it.

import type { Config, Id } from "./names";
import type { Filter } from "./requests";

export interface Spec {
  v: 1;
  name: string;
  summary?: string;
  seed?: number;
  /** The scene used to display the spec. */
  stage?: "cluster" | "replication" | "groups" | "offsets" | "produce";
  /** The initial length of the timeline. All steps must finish within it. Default: 60 s. */
  duration_us?: number;
  /** Broker ids start at 1. Controllers (1 or 3) run on dedicated nodes with ids starting at 101. */
  cluster: { brokers: number; controllers?: number; racks?: string[]; config?: Config };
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
   * `percent` of the records use `key`. If `salts` > 1, one of that many suffixes is appended to it. The keys of the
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
  /** The group's sink deduplicates records by id. */
  is_idempotent?: boolean;
  /**
   * Supports `group.protocol` (classic, consumer), `partition.assignment.strategy` (range, roundrobin, sticky,
   * cooperative-sticky), `group.remote.assignor` (range, uniform), `auto.offset.reset`, `session.timeout.ms`,
   * `heartbeat.interval.ms`, `max.poll.interval.ms`, `max.poll.records`, `auto.commit.interval.ms`,
   * `request.timeout.ms`, `metadata.max.age.ms` and `client.rack`.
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
   * Two sentences of narration. Placeholders such as `{groups.billing.lag}` and `{event.to}` refer to the state and to
   * the event's `d`.
   */
  text?: [string, string];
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
 */
export type Fault = "crash" | "kill" | "wipe" | "stop" | "freeze" | "slow" | "cut" | "deaf";

/**
 * A `target` is an entity id or a role: `leader:orders/1`, `owner:billing/1` (the consumer that owns P1),
 * `coordinator:billing` or `ctrl:active`.
 */
export type Command =
  /**
   * If `key` is omitted, the producer generates keys; if it is `null`, the records have no key. `to` names a broker
   * that the producer treats as the leader, and requires `partition`.
   */
  | { type: "send"; prod: string; key?: string | null; value?: string; count?: number; partition?: number; to?: number }
  /**
   * Changes a setting. Topic: `partitions` or a topic config. Producer: `rate`, `keys` or a config. Group: `members`,
   * `commit`, `process_us`, `is_static`, `is_idempotent` or a config. Cluster: `latency_us`. A client restarts when its
   * config changes. Changing `rf` requires a new run.
   */
  | { type: "set"; target: Id; key: string; value: string | number | boolean | Keys }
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
