/** The chapters in reading order. Each is served at `learn/<slug>`, and `summary` is the text of its link preview. */
export const CHAPTERS = [
  {
    slug: "what-is-kafka",
    title: "How Apache Kafka works",
    summary: "Build Kafka one idea at a time, with real brokers that run in your browser. Then break them.",
  },
  {
    slug: "topics",
    title: "Topics and partitions",
    summary: "A topic is split into partitions. Each one is a log with its own offsets and its own order.",
  },
  {
    slug: "records",
    title: "The parts of a record",
    summary: "A record has a key, a value, headers, a timestamp and an offset, and it travels in a batch.",
  },
  {
    slug: "keys",
    title: "Partition keys",
    summary: "How a key selects a partition, what that means for ordering, and why partitions get hot.",
  },
  {
    slug: "replication",
    title: "Brokers, replication and leaders",
    summary: "Leaders, followers, the ISR and the high watermark, and what acks=all waits for.",
  },
  {
    slug: "broker-crash",
    title: "When a broker crashes",
    summary: "How the controller detects a crash and elects a new leader, and which records survive.",
  },
  {
    slug: "fsync",
    title: "What an ack says about the disk",
    summary: "Kafka acknowledges a record before fsync. Cut the power and see when that loses data.",
  },
  {
    slug: "bootstrap",
    title: "How clients find brokers",
    summary: "Bootstrap servers, advertised listeners, and why a client can connect but not produce.",
  },
  {
    slug: "groups",
    title: "Consumer groups",
    summary: "The consumers in a group share a topic’s partitions, and every group gets every record.",
  },
  {
    slug: "offsets",
    title: "Offsets, commits and lag",
    summary: "How a group remembers its progress, and why a crash makes it process records twice.",
  },
  {
    slug: "rebalancing",
    title: "Heartbeats and rebalancing",
    summary: "How a group notices a dead or stalled consumer, and redistributes its partitions.",
  },
  {
    slug: "retention",
    title: "Retention and replay",
    summary: "Kafka deletes old segments whether or not they were read. Until then, you can replay them.",
  },
  {
    slug: "compaction",
    title: "Compaction and tombstones",
    summary: "Compaction keeps the latest record for each key, and a tombstone deletes a key.",
  },
  {
    slug: "speed",
    title: "Why Kafka is fast",
    summary: "Batching, compression, sequential I/O, the page cache and zero copy.",
  },
  {
    slug: "reassignment",
    title: "Moving partitions and leaders",
    summary: "How a reassignment moves a replica without downtime, and what a preferred leader is.",
  },
  {
    slug: "exactly-once",
    title: "Exactly-once semantics",
    summary: "What idempotent producers and transactions guarantee, and where the guarantee ends.",
  },
  {
    slug: "schemas",
    title: "Schemas and the Schema Registry",
    summary: "How schemas evolve, which changes break consumers, and what to do with a poison pill.",
  },
  {
    slug: "connect-and-streams",
    title: "Kafka Connect and stream processing",
    summary: "How connectors and stream processors move and transform data, and recover from a crash.",
  },
  {
    slug: "misconceptions",
    title: "Edge cases and misconceptions",
    summary: "Common beliefs about acks=all, followers, elections and rebalances, put to the test.",
  },
  { slug: "glossary", title: "Glossary", summary: "Short definitions of Kafka’s terms, from acks to zero copy." },
] as const;
