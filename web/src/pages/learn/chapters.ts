/** The chapters in reading order. Each is served at `learn/<slug>`. */
export const CHAPTERS = [
  { slug: "what-is-kafka", title: "How Apache Kafka works" },
  { slug: "topics", title: "Topics and partitions" },
  { slug: "keys", title: "Partition keys" },
  { slug: "replication", title: "Brokers, replication and leaders" },
  { slug: "broker-crash", title: "When a broker crashes" },
  { slug: "groups", title: "Consumer groups" },
  { slug: "offsets", title: "Offsets, commits and lag" },
  { slug: "rebalancing", title: "Heartbeats and rebalancing" },
  { slug: "retention", title: "Retention" },
  { slug: "exactly-once", title: "Exactly-once semantics" },
  { slug: "schemas", title: "Schemas and the Schema Registry" },
  { slug: "connect-and-streams", title: "Kafka Connect and stream processing" },
  { slug: "misconceptions", title: "Edge cases and misconceptions" },
  { slug: "concepts", title: "Kafka in 10 concepts" },
  { slug: "glossary", title: "Glossary" },
] as const;
