// The sandbox's preset clusters. They are variants of one spec, so a URL parameter such as `?variant=payments` opens a
// preset.

import type { Keys, Spec } from "../../contract";

export const MANY_KEYS: Keys = { dist: "uniform", prefix: "user-", n: 50 };

type Shape = Required<Pick<Spec, "topics" | "producers" | "groups">> & Pick<Spec, "registry">;

const ORDERS: Shape = {
  topics: [{ id: "orders", partitions: 3, rf: 3, config: { "retention.ms": "-1" } }],
  producers: [{ id: "Orders", topic: "orders", rate: 3, keys: MANY_KEYS }],
  groups: [{ id: "billing", topic: "orders", members: 2, commit: "sync" }],
};

const PAYMENTS: Shape = {
  topics: [{ id: "payments", partitions: 3, rf: 3, config: { "min.insync.replicas": "2", "retention.ms": "-1" } }],
  producers: ["Cards", "Transfers"].map((id) => ({
    id,
    topic: "payments",
    rate: 2,
    keys: { ...MANY_KEYS, prefix: "account-" },
  })),
  groups: [
    { id: "ledger", topic: "payments", members: 3, commit: "sync", is_idempotent: true },
    { id: "fraud", topic: "payments", members: 1, commit: "sync", process_us: 50_000 },
  ],
};

const ANALYTICS: Shape = {
  topics: [{ id: "clicks", partitions: 6, rf: 2 }],
  producers: ["Web", "Mobile"].map((id) => ({
    id,
    topic: "clicks",
    rate: 10,
    keys: { dist: "none" },
    config: { acks: "1", "linger.ms": "500", "batch.size": "128" },
  })),
  groups: [
    { id: "reports", topic: "clicks", members: 3, commit: "auto", config: { "auto.commit.interval.ms": "500" } },
  ],
};

const PIPELINE: Shape = {
  registry: {},
  topics: ["orders", "enriched"].map((id) => ({ id, partitions: 2, rf: 3, config: { "min.insync.replicas": "2" } })),
  producers: [{ id: "orders-db", topic: "orders", rate: 2, keys: MANY_KEYS, source: "orders table", schema: "base" }],
  groups: [
    {
      id: "enricher",
      topic: "orders",
      members: 1,
      commit: "sync",
      role: "processor",
      schema: "base",
      output: { topic: "enriched", schema: "base" },
      is_transactional: true,
      commit_interval_us: 1_000_000,
    },
    {
      id: "warehouse",
      topic: "enriched",
      members: 1,
      commit: "sync",
      role: "sink",
      external: "database",
      schema: "base",
      config: { "isolation.level": "read_committed" },
    },
  ],
};

export const PRESETS = [
  { value: "orders", note: "one producer and one consumer group", shape: ORDERS },
  { value: "payments", note: "min.insync.replicas=2 and an idempotent consumer", shape: PAYMENTS },
  { value: "analytics", note: "acks=1 and batching: throughput before durability", shape: ANALYTICS },
  { value: "pipeline", note: "Schema Registry, Kafka Connect and a transactional stream processor", shape: PIPELINE },
];

export const SANDBOX_SPEC: Spec = {
  v: 1,
  name: "Sandbox",
  seed: 1,
  cluster: { brokers: 3 },
  ...ORDERS,
  variants: PRESETS.map(({ value, shape }) => ({
    id: value,
    name: value,
    set: Object.fromEntries(Object.entries(shape).map(([field, value]) => [`/${field}`, value])),
  })),
};
