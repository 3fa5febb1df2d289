// The terms that the guide and the explorer use. Their definitions are in docs/reference/glossary.md.

/** The slug of the chapter that explains each term. The terms are ordered by subject. */
const CHAPTER_OF = {
  Record: "what-is-kafka",
  Log: "what-is-kafka",
  Producer: "what-is-kafka",
  Consumer: "what-is-kafka",
  Broker: "broker-crash",
  Cluster: "what-is-kafka",
  Throughput: "topics",
  Topic: "topics",
  Partition: "topics",
  Offset: "topics",
  Segment: "retention",
  Retention: "retention",
  Compaction: "compaction",
  Tombstone: "compaction",
  Replay: "retention",
  Header: "records",
  Timestamp: "records",
  Key: "keys",
  Serializer: "schemas",
  Partitioner: "keys",
  "Sticky partitioning": "keys",
  "Hot partition": "keys",
  Accumulator: "keys",
  Batch: "records",
  Sender: "keys",
  acks: "replication",
  "Idempotent producer": "exactly-once",
  Replica: "replication",
  "Replication factor": "replication",
  "Leader and follower": "replication",
  Fetch: "replication",
  ISR: "replication",
  "replica.lag.time.max.ms": "replication",
  "min.insync.replicas": "replication",
  "Log end offset (LEO)": "offsets",
  "High watermark": "replication",
  "Follower fetching": "misconceptions",
  Controller: "broker-crash",
  Metadata: "broker-crash",
  Fenced: "broker-crash",
  "Leader election": "broker-crash",
  ELR: "broker-crash",
  "Unclean leader election": "misconceptions",
  Truncation: "broker-crash",
  "Offline partition": "broker-crash",
  "Page cache": "fsync",
  Flush: "fsync",
  "Bootstrap servers": "bootstrap",
  "Advertised listener": "bootstrap",
  Compression: "speed",
  "Zero copy": "speed",
  Reassignment: "reassignment",
  "Preferred leader": "reassignment",
  "Consumer group": "groups",
  "Share group": "groups",
  "Group coordinator": "rebalancing",
  "Assignment strategy": "groups",
  "Idle consumer": "groups",
  Heartbeat: "rebalancing",
  "Session timeout": "rebalancing",
  Rebalance: "rebalancing",
  "Eager rebalance": "rebalancing",
  "Rebalance storm": "misconceptions",
  Position: "offsets",
  "Committed offset": "offsets",
  "Offset and lag": "offsets",
  __consumer_offsets: "offsets",
  "Auto-commit": "offsets",
  "Manual commit": "offsets",
  "auto.offset.reset": "offsets",
  "At-least-once": "offsets",
  "At-most-once": "offsets",
  "Idempotent consumer": "offsets",
  "Exactly-once": "exactly-once",
  Transaction: "exactly-once",
  "Transaction coordinator": "exactly-once",
  "Transaction marker": "exactly-once",
  "Last stable offset (LSO)": "exactly-once",
  "isolation.level": "exactly-once",
  "Schema Registry": "schemas",
  Schema: "schemas",
  Subject: "schemas",
  Compatibility: "schemas",
  "Poison pill": "schemas",
  "Dead letter topic": "schemas",
  "Kafka Connect": "connect-and-streams",
  "Source connector": "connect-and-streams",
  "Sink connector": "connect-and-streams",
  "Stream processor": "connect-and-streams",
};

export type GlossaryTerm = keyof typeof CHAPTER_OF;
export const TERMS = Object.keys(CHAPTER_OF) as GlossaryTerm[];

export interface GlossaryEntry {
  /** The definition. It replaces the narration while the term is selected, so it must be short. */
  meaning: string;
  /** The slug of the guide chapter that explains the term. */
  chapter: string;
  /** Synonyms and related configs. The glossary lists them with the term, and its search finds them. */
  also?: string[];
  /** A caveat, or how Ottla differs from Apache Kafka. */
  note?: string;
}

const RELATED = "Related: ";

/**
 * Returns the entry of each term. A term's section in `markdown` has the meaning, and optionally a note and a list of
 * related words, each in a paragraph. Throws if a term has no section.
 */
export function readGlossary(markdown: string): Record<GlossaryTerm, GlossaryEntry> {
  const sections = markdown.replaceAll("`", "").split(/^## /m).map(paragraphs);

  const entry = (term: GlossaryTerm): GlossaryEntry => {
    const [, meaning, ...rest] = sections.find(([heading]) => heading === term) ?? [];
    if (!meaning) throw new Error(`The glossary does not define ${term}`);

    const note = rest.find((text) => !text.startsWith(RELATED));
    const related = rest.find((text) => text.startsWith(RELATED));
    return { meaning, chapter: CHAPTER_OF[term], note, also: related?.slice(RELATED.length, -".".length).split(", ") };
  };
  return Object.fromEntries(TERMS.map((term) => [term, entry(term)])) as Record<GlossaryTerm, GlossaryEntry>;
}

const paragraphs = (section: string) =>
  section
    .trim()
    .split("\n\n")
    .map((text) => text.replaceAll("\n", " "));
