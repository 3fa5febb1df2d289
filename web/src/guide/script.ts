// Scripts for the guide's figures. They share one example: the producer `checkout` writes to the topic `orders`, and
// the group `billing` consumes it.

import type {
  Command,
  Config,
  Details,
  EventOf,
  Fault,
  Filter,
  Group,
  GroupSpec,
  Id,
  Keys,
  Partition,
  Spec,
} from "../contract";
import type { View } from "../simulation/view";

export interface Script {
  spec: Spec;
  narrationSteps: NarrationStep[];
  /** Whether the simulation keeps running after the last step. By default, the figure returns to its first step. */
  keepsRunning?: boolean;
  /** The kinds of event at which a live figure slows down for the reader's record. Default: each message. */
  slowsAt?: string[];
  /**
   * The caption once the run has left the script. It must be true whatever the reader has done. If it is absent or
   * returns `null`, the caption describes the latest record or incident.
   */
  narrate?(moment: Moment): string | null;
}

/** Executes commands, waits, and narrates the result. A step without `text` only prepares the next one. */
export interface NarrationStep {
  do?: Command[];
  /**
   * What to wait for: a matching event, a duration in microseconds, or a condition checked once per second. By default,
   * the step ends after the events at the current time.
   */
  until?: Filter | number | ((moment: Moment) => boolean);
  text?: string | ((moment: Moment, before: Moment) => string);
  /** The subject of the caption: an entity id, `rec:17` or `key:ann`. */
  highlight?: string | ((moment: Moment) => string);
  /** A question that this step answers. The figure asks it from the start, and waits once at the step before. */
  prediction?: Prediction;
}

export interface Prediction {
  /** Must make sense at every step. */
  question: string;
  choices: string[];
  /** One of `choices`. */
  answer: string | ((moment: Moment) => string);
}

/**
 * A view whose `pastEvents` has the events above trace level: all of them during a script, and the latest ones after
 * it. Its methods throw if a value is missing, so that a caption cannot describe something that did not happen.
 */
export interface Moment extends View {
  billing: Group | undefined;
  group(id: string): Group;
  /** Returns a partition of the topic `orders`. */
  partition(id: number): Partition;
  last<K extends keyof Details>(kind: K): EventOf<K>;
}

export function momentOf(view: View): Moment {
  const { state, pastEvents } = view;
  return {
    ...view,
    billing: state.groups.find(({ id }) => id === "billing"),
    group: (id) => state.groups.find((group) => group.id === id) ?? throwMissing(`group ${id}`),
    partition: (id) =>
      state.topics.find((topic) => topic.id === "orders")?.partitions[id] ?? throwMissing(`partition ${id}`),
    last: <K extends keyof Details>(kind: K) =>
      (pastEvents.findLast((event) => event.kind === kind) ?? throwMissing(`event ${kind}`)) as EventOf<K>,
  };
}

function throwMissing(what: string): never {
  throw new Error(`The run has no ${what}.`);
}

interface OrdersOptions {
  brokers?: number;
  racks?: string[];
  partitions?: number;
  /** Defaults to the number of brokers. */
  rf?: number;
  rate?: number;
  keys?: Keys;
  /** The value of every record. */
  value?: string;
  cluster?: Config;
  topic?: Config;
  producer?: Config;
  group?: Omit<GroupSpec, "id" | "topic">;
}

export function ordersSpec({
  brokers = 3,
  racks,
  partitions = 1,
  rf = brokers,
  rate,
  keys = { dist: "counter", prefix: "order-", from: 1001 },
  value,
  cluster,
  topic,
  producer,
  group,
}: OrdersOptions): Spec {
  return {
    v: 1,
    name: "Orders",
    cluster: { brokers, racks, config: cluster },
    topics: [{ id: "orders", partitions, rf, config: topic }],
    producers: [
      {
        id: "checkout",
        topic: "orders",
        rate,
        keys,
        value,
        config: producer,
      },
    ],
    groups: group && [{ id: "billing", topic: "orders", ...group }],
  };
}

/** Keys that fit below a cell. */
export const SHORT_KEYS: Keys = { dist: "counter", prefix: "#", from: 1 };

/** Makes a stalled follower leave the ISR before the producer's request times out, so that figures show no retries. */
export const SHORT_LAG_TIME: Config = { "replica.lag.time.max.ms": "5000" };

export const send = (count: number, partition?: number): Command => ({
  type: "send",
  prod: "checkout",
  count,
  partition,
});
export const sendKey = (key: string | null, count = 1): Command => ({ type: "send", prod: "checkout", key, count });
export const sendRecord = (key: string | null, value: string | null, headers?: Config): Command => ({
  type: "send",
  prod: "checkout",
  key,
  value,
  headers,
});
export const fault = (fault: Fault, target: Id, from?: Id): Command => ({ type: "fault", fault, target, from });
export const heal = (target: Id): Command => ({ type: "heal", target });
export const set = (target: Id, key: string, value: string | number): Command => ({ type: "set", target, key, value });
export const members = (value: number): Command => set("group:billing", "members", value);

/** Returns the steps in which a consumer with the commit mode "manual" polls and processes `count` records. */
export const consume = (target: Id, count: number): NarrationStep[] => [
  { do: [{ type: "poll", target, count }], until: 600_000 },
  { do: [{ type: "process", target, count }], until: 600_000 },
];

export const allAcked = ({ state: { ledger } }: Moment) => ledger.acked === ledger.sent;
export const newestRecord = ({ state }: Moment) => `rec:${state.ledger.sent}`;

/** Returns a condition that holds when the group `billing` is stable with `count` running members. */
export const stableWith =
  (count: number) =>
  ({ billing }: Moment) =>
    billing?.state === "Stable" &&
    billing.members.filter(({ state }) => state === "active" || state === "idle").length === count;
