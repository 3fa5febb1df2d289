import type { Spec } from "../../contract";
import { SECOND } from "../../text/format";

export const PRODUCER = "checkout";
export const PROCESSOR = "invoicer";

export const SPEC: Spec = {
  v: 1,
  name: "Transactions",
  stage: "pipeline",
  seed: 1,
  cluster: { brokers: 3 },
  topics: [
    { id: "orders", partitions: 1, rf: 3 },
    { id: "invoices", partitions: 1, rf: 3 },
  ],
  producers: [{ id: PRODUCER, topic: "orders", rate: 1, keys: { dist: "counter", prefix: "#", from: 101 } }],
  groups: [
    {
      id: PROCESSOR,
      topic: "orders",
      members: 1,
      role: "processor",
      output: { topic: "invoices" },
      is_transactional: true,
      // Use a static member, which can rejoin after a restart without waiting for its old session to expire.
      is_static: true,
      process_us: SECOND / 4,
      commit_interval_us: 2.5 * SECOND,
      config: { "max.poll.records": "1" },
    },
    { id: "accounting", topic: "invoices", members: 1, config: { "isolation.level": "read_committed" } },
    { id: "audit", topic: "invoices", members: 1, config: { "isolation.level": "read_uncommitted" } },
  ],
};
