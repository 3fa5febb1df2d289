import type { Spec } from "../contract";

/** One topic with three producers and two consumer groups. */
export const CLUSTER_SPEC: Spec = {
  v: 1,
  name: "Cluster",
  seed: 1,
  cluster: { brokers: 3 },
  topics: [{ id: "orders", partitions: 3, rf: 3, config: { "min.insync.replicas": "2" } }],
  producers: [
    {
      id: "Orders",
      topic: "orders",
      note: "acks=all, idempotent",
      rate: 2,
      keys: { dist: "counter", prefix: "order-", from: 1001 },
      config: { acks: "all" },
    },
    { id: "Payments", topic: "orders", note: "key=userId", rate: 2, keys: { dist: "uniform", prefix: "user-", n: 50 } },
    {
      id: "Web",
      topic: "orders",
      note: "linger.ms=20",
      rate: 2,
      keys: { dist: "none" },
      config: { "linger.ms": "20" },
    },
  ],
  groups: [
    { id: "billing", topic: "orders", members: 3, commit: "sync" },
    { id: "analytics", topic: "orders", members: 2, commit: "sync" },
  ],
};

/** The Cluster scene: `CLUSTER_SPEC` with a Schema Registry, two connectors and a transactional stream processor. */
export const PLATFORM_SPEC: Spec = {
  ...CLUSTER_SPEC,
  registry: {},
  topics: [...CLUSTER_SPEC.topics, { id: "invoices", partitions: 1, rf: 3, config: { "min.insync.replicas": "2" } }],
  producers: [
    ...(CLUSTER_SPEC.producers ?? []).map((producer) => ({ ...producer, rate: 1, schema: "base" as const })),
    {
      id: "orders-db",
      topic: "orders",
      source: "orders table",
      rate: 0.5,
      keys: { dist: "counter", prefix: "row-", from: 1 },
      schema: "base",
    },
  ],
  groups: [
    ...(CLUSTER_SPEC.groups ?? []).map((group) => ({ ...group, schema: "base" as const })),
    {
      id: "invoicer",
      role: "processor",
      topic: "orders",
      members: 1,
      commit: "sync",
      schema: "base",
      output: { topic: "invoices", schema: "base" },
      is_transactional: true,
      commit_interval_us: 1_000_000,
    },
    {
      id: "warehouse",
      role: "sink",
      topic: "invoices",
      members: 1,
      commit: "sync",
      schema: "base",
      external: "data warehouse",
      config: { "isolation.level": "read_committed" },
    },
  ],
};
