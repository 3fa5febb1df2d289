// The simulations of the introduction. Each design adds one idea to the previous one. A figure that shows a flaw is
// prepared so that it opens with that flaw in view.

import type { Command, Config, GroupSpec, Spec } from "../../../contract";
import {
  allAcked,
  fault,
  heal,
  type Moment,
  type NarrationStep,
  ordersSpec,
  type Script,
  send,
} from "../../../guide/script";
import { SECOND } from "../../../text/format";
import * as captions from "./captions";

/** Five keys, which hash to three partitions as evenly as five can. */
const SHOPPERS = { dist: "uniform", prefix: "shopper-", n: 5 } as const;
const ORDER = '{"item": "tea", "amount": 10}';
/** A timeout of this length never expires, because no run lasts longer. It turns off a failure detector. */
const NEVER_MS = "1800000";
const SESSION_MS = "4000";
const QUICK_FAILOVER: Config = { "broker.session.timeout.ms": SESSION_MS, "broker.heartbeat.interval.ms": "1000" };

/** Consumers that commit each record, so that their progress is drawn one record at a time. */
const consumers = (members: number, config: Config): Omit<GroupSpec, "id" | "topic"> => ({
  members,
  process_us: 330_000,
  config: { "max.poll.records": "1", ...config },
});

/** Consumers that keep their partitions while they are down, as if there were no group. */
const fixedConsumers = (members: number) => ({
  ...consumers(members, { "session.timeout.ms": NEVER_MS, "max.poll.interval.ms": NEVER_MS }),
  is_static: true,
});

const shop = (options: Parameters<typeof ordersSpec>[0]) =>
  ordersSpec({
    keys: SHOPPERS,
    value: ORDER,
    ...options,
    producer: { "request.timeout.ms": "2000", ...options.producer },
  });

const partitioned = (options: Parameters<typeof ordersSpec>[0]) =>
  shop({ partitions: 3, rf: 1, rate: 5, group: fixedConsumers(3), ...options });

const design = (spec: Spec, preparation: NarrationStep[], narrate: (moment: Moment) => string): Script => ({
  spec,
  narrationSteps: [...preparation, { text: narrate }],
  keepsRunning: true,
  narrate,
  // The drawing animates a record when it is appended, so there is nothing to show before that.
  slowsAt: ["log.appended", "log.copied", "producer.acked"],
});

const wait = (seconds: number, ...commands: Command[]): NarrationStep => ({ do: commands, until: seconds * SECOND });
const sent = (count: number): NarrationStep => ({ do: [send(count)], until: allAcked });
const C2 = "cons:billing/C2";

export const ONE_LOG = design(shop({ brokers: 1 }), [sent(3)], captions.log);

export const READERS = design(
  {
    ...shop({ brokers: 1, rate: 1 }),
    groups: ["billing", "audit"].map((id) => ({ id, topic: "orders", ...fixedConsumers(1) })),
  },
  [wait(3, fault("crash", "cons:audit/C1"))],
  captions.readers,
);

export const OVERLOADED = design(shop({ brokers: 1, rate: 5, group: fixedConsumers(1) }), [wait(2)], captions.load);

const afterPause = [wait(1), wait(3, fault("crash", C2)), wait(1, heal(C2))];
export const IN_TURN = design(partitioned({ producer: { partitioner: "round_robin" } }), afterPause, captions.order);
export const BY_KEY = design(partitioned({}), afterPause, captions.order);

export const BROKER_DOWN = design(
  partitioned({ rate: 2, cluster: QUICK_FAILOVER, group: undefined }),
  [wait(5), wait(5, fault("crash", "broker:2"))],
  captions.outage,
);

export const REPLICATED = design(
  shop({ cluster: { "broker.session.timeout.ms": NEVER_MS, "replica.lag.time.max.ms": NEVER_MS } }),
  [sent(3)],
  captions.replication,
);

export const CONTROLLED = design(shop({ rate: 1, cluster: QUICK_FAILOVER }), [wait(3)], captions.failover);

export const CONSUMER_DOWN = design(partitioned({}), [wait(2), wait(3, fault("crash", C2))], captions.abandoned);

export const GROUP = design(
  partitioned({
    rate: 3,
    group: {
      ...consumers(3, { "session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": "1000" }),
      commit_interval_us: 2 * SECOND,
      result: "total",
    },
  }),
  [wait(3)],
  captions.group,
);
