import type { Id } from "../contract";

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

const TERMS = {
  Record: {
    meaning: "One entry in a log: an optional key, a value, a timestamp and headers.",
    chapter: "what-is-kafka",
    also: ["event", "message"],
  },
  Log: {
    meaning: "An ordered, append-only sequence of records. Reading does not remove them.",
    chapter: "what-is-kafka",
    also: ["append-only log", "partition log", "decoupling"],
  },
  Producer: {
    meaning: "A client that writes records to a topic and chooses their partition.",
    chapter: "what-is-kafka",
    also: ["producer.send()"],
  },
  Consumer: {
    meaning: "A client that subscribes to topics and fetches their records.",
    chapter: "what-is-kafka",
    also: ["group member", "poll()"],
  },
  Broker: { meaning: "A Kafka server. It stores partition replicas and serves clients.", chapter: "broker-crash" },
  Cluster: {
    meaning: "The brokers and controllers that together store a set of topics.",
    chapter: "what-is-kafka",
    also: ["Apache Kafka", "event streaming platform"],
  },
  Throughput: {
    meaning: "Records per second. It scales with partitions, brokers and consumers.",
    chapter: "topics",
    also: ["parallelism"],
  },

  Topic: { meaning: "A named stream of records, split into partitions.", chapter: "topics" },
  Partition: {
    meaning: "One of a topic’s logs. Ordering is guaranteed only within a partition.",
    chapter: "topics",
    note: "Partitions can be added to a topic, but never removed.",
  },
  Offset: { meaning: "A record’s sequence number in its partition, starting at 0.", chapter: "topics" },
  Segment: { meaning: "One file of a log on disk. Records are appended to the newest one.", chapter: "retention" },
  Retention: {
    meaning: "The age or size at which old segments are deleted, read or not.",
    chapter: "retention",
    also: ["retention.ms", "retention.bytes"],
  },
  Compaction: {
    meaning: "Cleanup that keeps at least the latest record for each key.",
    chapter: "compaction",
    also: ["compacted topic", "cleanup.policy", "log cleaner"],
  },
  Tombstone: {
    meaning: "A record with a null value. It deletes its key from a compacted topic.",
    chapter: "compaction",
    also: ["delete.retention.ms"],
  },
  Replay: {
    meaning: "Reading retained records again, starting from an earlier offset.",
    chapter: "retention",
    also: ["backfill", "seek()"],
  },

  Header: { meaning: "A name and bytes that a record carries beside its value.", chapter: "records" },
  Timestamp: {
    meaning: "A record’s time, set by the producer or, optionally, by the broker.",
    chapter: "records",
    also: ["CreateTime", "LogAppendTime"],
    note: "Timestamps need not increase with the offsets.",
  },
  Key: {
    meaning: "The part of a record whose hash selects the partition.",
    chapter: "keys",
    also: ["partition key"],
    note: "The same key goes to the same partition as long as the number of partitions does not change.",
  },
  Serializer: {
    meaning: "Converts a key or value to bytes. A deserializer converts it back.",
    chapter: "schemas",
  },
  Partitioner: {
    meaning: "Chooses a record’s partition: murmur2(key) % number of partitions.",
    chapter: "keys",
    also: ["key hash"],
  },
  "Sticky partitioning": {
    meaning: "Records without a key fill a batch for one partition, then for another.",
    chapter: "keys",
    note: "The round-robin partitioner instead changes the partition for every record.",
  },
  "Hot partition": {
    meaning: "A partition that receives most records, usually because of one key.",
    chapter: "keys",
    also: ["key skew"],
  },
  Accumulator: { meaning: "The producer’s buffer. It collects records into batches per partition.", chapter: "keys" },
  Batch: {
    meaning: "Records for one partition, sent together after linger.ms or at batch.size.",
    chapter: "records",
  },
  Sender: {
    meaning: "The producer’s I/O thread. It sends batches to the partition leaders.",
    chapter: "keys",
    also: ["produce request"],
  },
  acks: {
    meaning: "Which replicas must have a record before the ack: none, the leader or the ISR.",
    chapter: "replication",
    also: ["acks=0 (fire-and-forget)", "acks=1", "acks=all", "acknowledgement"],
    note: "acks=all alone does not prevent data loss, because the ISR can shrink to just the leader.",
  },
  "Idempotent producer": {
    meaning: "Numbers its batches, so that the leader does not append a retry twice.",
    chapter: "exactly-once",
    also: ["enable.idempotence", "producer id", "sequence number"],
  },

  Replica: {
    meaning: "One broker’s copy of a partition’s log.",
    chapter: "replication",
    also: ["replication", "fault tolerance"],
  },
  "Replication factor": {
    meaning: "The number of replicas of each partition, commonly 3.",
    chapter: "replication",
    also: ["RF"],
  },
  "Leader and follower": {
    meaning: "The leader replica serves clients. Follower replicas fetch from it.",
    chapter: "replication",
    also: ["partition leader", "broker leader"],
  },
  Fetch: {
    meaning: "The request with which consumers and followers pull records from a log.",
    chapter: "replication",
  },
  ISR: {
    meaning: "The in-sync replicas: the leader and the followers that keep up with it.",
    chapter: "replication",
    also: ["ISR tracker"],
  },
  "replica.lag.time.max.ms": {
    meaning: "How long a follower may stay behind before it is removed from the ISR.",
    chapter: "replication",
    also: ["out-of-sync follower"],
  },
  "min.insync.replicas": {
    meaning: "The smallest ISR with which the leader accepts acks=all writes.",
    chapter: "replication",
    also: ["durability"],
  },
  "Log end offset (LEO)": { meaning: "The offset that the next record in a replica will get.", chapter: "offsets" },
  "High watermark": {
    meaning: "The offset up to which the ISR has replicated. Consumers read no further.",
    chapter: "replication",
    also: ["committed records"],
  },
  "Follower fetching": {
    meaning: "An option that lets consumers read from the closest replica.",
    chapter: "misconceptions",
    also: ["client.rack"],
    note: "By default, consumers read only from the leader.",
  },

  "KRaft controller": {
    meaning: "Manages cluster metadata, tracks broker heartbeats and elects leaders.",
    chapter: "broker-crash",
    also: ["controller broker", "controller quorum"],
    note: "The controllers replicate the metadata log with Raft, and need a majority. One of them is active.",
  },
  Metadata: {
    meaning: "The cluster’s brokers, topics, partition leaders and ISRs.",
    chapter: "broker-crash",
    also: ["metadata log"],
    note: "Clients request it from any broker to find each partition’s leader.",
  },
  Fencing: {
    meaning: "Excluding a broker whose session expired, or a producer with an old epoch.",
    chapter: "broker-crash",
    also: ["broker.session.timeout.ms"],
    note: "Kafka fences a killed broker when its session expires. Ottla fences it as soon as its connection closes.",
  },
  "Leader election": {
    meaning: "The controller replaces a failed leader with a replica from the ISR.",
    chapter: "broker-crash",
    also: ["failover", "leader epoch"],
  },
  "Eligible leader replicas (ELR)": {
    meaning: "Replicas outside the ISR that still have every committed record.",
    chapter: "broker-crash",
  },
  "Unclean leader election": {
    meaning: "Electing an out-of-sync replica. The records that it lacks are lost.",
    chapter: "misconceptions",
    also: ["unclean.leader.election.enable", "data loss"],
  },
  Truncation: {
    meaning: "A follower removes the records that the new leader’s log does not have.",
    chapter: "broker-crash",
  },
  "Offline partition": {
    meaning: "A partition without a leader. It can be neither written nor read.",
    chapter: "broker-crash",
    also: ["availability"],
  },

  "Page cache": {
    meaning: "The memory in which the operating system keeps the contents of files.",
    chapter: "fsync",
    note: "It survives a crash of the broker’s process, but not a power loss.",
  },
  Flush: {
    meaning: "Forcing written records from the page cache to the disk.",
    chapter: "fsync",
    also: ["fsync", "flush.messages", "ottla.flush.before.ack"],
    note: "By default, an ack waits for a flush in Ottla, but not in Apache Kafka.",
  },
  "Bootstrap servers": {
    meaning: "The addresses that a client first asks for the cluster’s metadata.",
    chapter: "bootstrap",
    also: ["bootstrap.servers"],
  },
  "Advertised listener": {
    meaning: "The address at which a broker tells clients to connect to it.",
    chapter: "bootstrap",
    also: ["advertised.listeners", "listeners"],
  },
  Compression: {
    meaning: "The producer can compress each batch, and the broker stores it that way.",
    chapter: "speed",
    also: ["compression.type"],
  },
  "Zero copy": {
    meaning: "Sending records from the page cache without reading them into the broker.",
    chapter: "speed",
    also: ["sendfile"],
    note: "It is not used with TLS.",
  },
  Reassignment: {
    meaning: "Changing which brokers hold a partition’s replicas, while it stays online.",
    chapter: "reassignment",
    also: ["replication throttle"],
  },
  "Preferred leader": {
    meaning: "The first broker in a partition’s list of replicas.",
    chapter: "reassignment",
    also: ["preferred leader election", "auto.leader.rebalance.enable"],
  },

  "Consumer group": {
    meaning: "Consumers that share a group.id. Each partition goes to one of them.",
    chapter: "groups",
    also: ["queue", "pub/sub"],
    note: "Groups are independent: each one receives every record and commits its own offsets.",
  },
  "Share group": {
    meaning: "Consumers that share partitions, and acknowledge each record.",
    chapter: "groups",
    also: ["work queue", "KIP-932"],
    note: "The leader locks each record for one consumer. There is no order, not even per key.",
  },
  "Group coordinator": {
    meaning: "The broker that tracks a group’s members and stores its offsets.",
    chapter: "rebalancing",
  },
  "Assignment strategy": {
    meaning: "How a group divides partitions: range, round-robin or sticky.",
    chapter: "groups",
    also: ["partition assignment", "assignor"],
  },
  "Idle consumer": {
    meaning: "A member without a partition. Partitions limit a group’s parallelism.",
    chapter: "groups",
  },
  Heartbeat: {
    meaning: "A periodic request that shows that a consumer or broker is running.",
    chapter: "rebalancing",
  },
  "Session timeout": {
    meaning: "The time without a heartbeat after which a member is removed.",
    chapter: "rebalancing",
    also: ["session.timeout.ms"],
    note: "Kafka’s default for consumers is 45 s. The explorer uses 10 s.",
  },
  Rebalance: {
    meaning: "Reassigning a group’s partitions when a consumer joins, leaves or fails.",
    chapter: "rebalancing",
    also: ["generation"],
    note: "Each rebalance increments the group’s generation.",
  },
  "Eager rebalance": {
    meaning: "A classic rebalance in which every consumer revokes all its partitions.",
    chapter: "rebalancing",
    note: "A cooperative rebalance pauses only the partitions that move.",
  },
  "Rebalance storm": {
    meaning: "Repeated rebalances that reduce throughput and make the lag grow.",
    chapter: "misconceptions",
    also: ["rebalancing storm"],
  },

  Position: {
    meaning: "The offset of the next record that a consumer’s poll returns.",
    chapter: "offsets",
    also: ["current position"],
  },
  "Committed offset": {
    meaning: "The next offset that a group reads after a restart or rebalance.",
    chapter: "offsets",
    note: "It is one more than the offset of the last processed record.",
    also: ["last committed offset", "offset commit"],
  },
  "Offset and lag": {
    meaning: "Consumer lag is the log end offset minus the committed offset.",
    chapter: "offsets",
    also: ["backlog", "lag monitor"],
  },
  __consumer_offsets: {
    meaning: "The internal compacted topic that stores committed offsets.",
    chapter: "offsets",
    also: ["offset store", "commit record"],
  },
  "Auto-commit": {
    meaning: "The consumer commits its position periodically, during a poll.",
    chapter: "offsets",
    also: ["enable.auto.commit"],
    note: "A crash causes duplicates, or skips records if another thread was still processing them.",
  },
  "Manual commit": {
    meaning: "The application calls commitSync(), usually after it processes records.",
    chapter: "offsets",
    also: ["manual sync commit"],
  },
  "auto.offset.reset": {
    meaning: "Where a group without a valid offset starts: earliest or latest.",
    chapter: "offsets",
    note: "Kafka’s default is latest. The explorer uses earliest.",
  },
  "At-least-once": {
    meaning: "Process, then commit. After a crash, uncommitted records are redelivered.",
    chapter: "offsets",
    also: ["redelivery", "duplicates"],
  },
  "At-most-once": { meaning: "Commit, then process. A crash in between skips records.", chapter: "offsets" },
  "Idempotent consumer": {
    meaning: "A consumer for which processing a record twice has no further effect.",
    chapter: "offsets",
  },

  "Exactly-once": {
    meaning: "Output and offsets commit atomically, so each input takes effect once.",
    chapter: "exactly-once",
    also: ["EOS"],
    note: "This holds within Kafka. An effect in an external system can still be repeated.",
  },
  Transaction: {
    meaning: "Records and offset commits that are committed or aborted together.",
    chapter: "exactly-once",
    also: ["transactional commit", "transactional.id"],
  },
  "Transaction coordinator": {
    meaning: "The broker that stores a transaction’s state and writes its markers.",
    chapter: "exactly-once",
    also: ["__transaction_state", "transaction.timeout.ms"],
    note: "Kafka looks for timed-out transactions every 10 s. Ottla aborts them at the deadline.",
  },
  "Transaction marker": {
    meaning: "A control record that commits or aborts a transaction in one partition.",
    chapter: "exactly-once",
    also: ["commit marker", "abort marker"],
  },
  "Last stable offset (LSO)": {
    meaning: "The first offset of the oldest open transaction, or the high watermark.",
    chapter: "exactly-once",
  },
  "isolation.level": {
    meaning: "With read_committed, consumers stop at the LSO and skip aborted records.",
    chapter: "exactly-once",
    note: "The default, read_uncommitted, also returns the records of open and aborted transactions.",
  },

  "Schema Registry": {
    meaning: "Stores schemas, assigns their ids and rejects incompatible versions.",
    chapter: "schemas",
    also: ["_schemas"],
    note: "With Kafka, it is a separate service. In Ottla, it is built into the brokers.",
  },
  Schema: {
    meaning: "The fields and types of a value, in Avro, Protobuf or JSON Schema.",
    chapter: "schemas",
    also: ["schema id"],
  },
  Subject: {
    meaning: "The name under which a schema’s versions are stored, such as orders-value.",
    chapter: "schemas",
  },
  Compatibility: {
    meaning: "The rule for new versions. BACKWARD: the new schema can read old data.",
    chapter: "schemas",
    also: ["schema evolution"],
    note: "FORWARD: the old schema can read new data. FULL: both. NONE: no check.",
  },
  "Poison pill": {
    meaning: "A record that a consumer fails to deserialize on every attempt.",
    chapter: "schemas",
  },
  "Dead letter topic": {
    meaning: "A topic that receives the records that a consumer could not process.",
    chapter: "schemas",
    also: ["dead letter queue (DLQ)"],
  },

  "Kafka Connect": {
    meaning: "A framework that runs connectors between Kafka and external systems.",
    chapter: "connect-and-streams",
    note: "The explorer’s connectors are stand-ins built on Ottla’s client library.",
  },
  "Source connector": {
    meaning: "Reads an external system and produces its data to a topic.",
    chapter: "connect-and-streams",
    also: ["source offset"],
  },
  "Sink connector": {
    meaning: "Consumes a topic and writes its records to an external system.",
    chapter: "connect-and-streams",
  },
  "Stream processor": {
    meaning: "An application that reads topics and writes its results to other topics.",
    chapter: "connect-and-streams",
    also: ["Kafka Streams", "Flink"],
    note: "The explorer’s processor is a stand-in built on Ottla’s client library.",
  },
} satisfies Record<string, GlossaryEntry>;

export type GlossaryTerm = keyof typeof TERMS;
/** Kafka's terms, ordered by subject. */
export const GLOSSARY: Record<GlossaryTerm, GlossaryEntry> = TERMS;
export const GLOSSARY_TERMS = Object.keys(GLOSSARY) as GlossaryTerm[];

/** Returns the terms that match `query`. Name matches come first, then synonym matches, then definition matches. */
export function searchGlossary(query: string): GlossaryTerm[] {
  const mentions = (texts: string[] = []) => texts.some((text) => text.toLowerCase().includes(query.toLowerCase()));
  const byName = GLOSSARY_TERMS.filter((term) => mentions([term]));
  const bySynonym = GLOSSARY_TERMS.filter((term) => mentions(GLOSSARY[term].also));
  const byMeaning = GLOSSARY_TERMS.filter((term) => mentions([GLOSSARY[term].meaning]));
  const exact = byName.filter((term) => term.length === query.length);
  return [...new Set([...exact, ...byName, ...bySynonym, ...byMeaning])];
}

/** Returns an id for a term, so that the term can be selected in the same way as an entity. */
export const termId = (word: GlossaryTerm): Id => `word:${word}`;
export const termOf = (id?: Id | null) => GLOSSARY_TERMS.find((word) => termId(word) === id);
