import type { CommitMode, Spec } from "../../contract";
import { SECOND } from "../../text/format";

export const CONSUMER = "cons:billing/C1";
export const GROUP = "group:billing";
export const PRODUCER = "Orders";
export const INPUT = "orders/0";
export const OUTPUT_TOPIC = "invoices";

const WEEKLY_SEGMENTS = { "segment.ms": "604800000" };

export const specWith = (commit: CommitMode, is_idempotent = false): Spec => ({
  v: 1,
  name: "Offsets",
  stage: "offsets",
  seed: 1,
  duration_us: 30 * SECOND,
  // Roll the segments of __consumer_offsets every 500 ms, because only closed segments are compacted. `log.roll.ms`
  // applies to all topics, so the scene's topics override it with the usual interval of one week.
  cluster: { brokers: 1, config: { "log.roll.ms": "500", "log.cleaner.min.cleanable.ratio": "0.01" } },
  topics: ["orders", OUTPUT_TOPIC].map((id) => ({ id, partitions: 1, rf: 1, config: WEEKLY_SEGMENTS })),
  producers: [{ id: PRODUCER, topic: "orders", keys: { dist: "counter", prefix: "order-", from: 1000 } }],
  // Use a static member, which can rejoin after a restart without waiting for its old session to expire.
  groups: [
    {
      id: "billing",
      topic: "orders",
      members: 1,
      commit,
      is_idempotent,
      output: { topic: OUTPUT_TOPIC },
      is_static: true,
      process_us: SECOND,
      config: { "max.poll.records": "3" },
    },
  ],
});
