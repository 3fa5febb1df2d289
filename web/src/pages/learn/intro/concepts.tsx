import { Definition, Definitions, Link } from "../../../guide/prose";
import type { CHAPTERS } from "../chapters";

const CONCEPTS: [name: string, chapter: (typeof CHAPTERS)[number]["slug"], summary: string][] = [
  ["Producer", "keys", "Writes records to a topic, and selects their partition."],
  ["Topic", "topics", "A named stream of records, split into partitions."],
  ["Partition", "topics", "An ordered, append-only log. Order is guaranteed only within a partition."],
  ["Partition key", "keys", "Records with the same key go to the same partition, and stay in order."],
  ["Broker", "replication", "A server that stores replicas of partitions."],
  ["Leader and followers", "broker-crash", "The leader serves clients. If it fails, an in-sync follower takes over."],
  ["High watermark", "replication", "Consumers see only the records that all in-sync replicas have."],
  ["Consumer group", "groups", "Its members divide the partitions. Each group receives every record."],
  ["Offset and lag", "offsets", "A group commits its progress per partition. Lag is how far it is behind."],
  ["Rebalance", "rebalancing", "Partitions are redistributed when consumers join, leave or crash."],
];

/** Sums up the introduction, with a link from each concept to the chapter that goes deeper. */
export const Concepts = () => (
  <Definitions>
    {CONCEPTS.map(([name, chapter, summary]) => (
      <Definition term={<Link to={`learn/${chapter}`}>{name}</Link>}>{summary}</Definition>
    ))}
  </Definitions>
);
