/** The scenarios in `crates/apps/explorer/scenarios`, grouped by theme, in menu order. */
export const THEMES = [
  {
    name: "Start here",
    slugs: ["kafka-101", "consumer-crash", "broker-crash", "hot-partition", "scaling-consumers", "many-groups"],
  },
  { name: "Producers and keys", slugs: ["idempotent-retry", "add-partitions", "mixed-partitioners"] },
  { name: "Consumers", slugs: ["rebalance-storm", "slow-consumer", "work-queue", "rack-aware"] },
  {
    name: "Replication and durability",
    slugs: ["isr-of-one", "min-insync", "unclean-election", "zombie-leader", "self-repair", "hung-disk"],
  },
  { name: "Schemas", slugs: ["schema-break", "poison-pill"] },
  { name: "Transactions and exactly-once", slugs: ["eos", "eos-boundary", "hanging-tx"] },
  { name: "Retention and operations", slugs: ["retention", "compaction", "controller-failover", "rolling-restart"] },
];
