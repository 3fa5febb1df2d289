import { Cluster } from "../../guide/drawings";
import { Figure } from "../../guide/figure";
import { Definition, Definitions, Link } from "../../guide/prose";
import {
  members,
  type NarrationStep,
  newestRecord,
  ordersSpec,
  type Script,
  send,
  sendKey,
  stableWith,
} from "../../guide/script";
import { SECOND } from "../../text/format";
import type { CHAPTERS } from "./chapters";

interface Concept {
  name: string;
  summary: string;
  chapter: (typeof CHAPTERS)[number]["slug"];
  /** The step of the figure that illustrates the concept. */
  step: NarrationStep;
}

const CONCEPTS: Concept[] = [
  {
    name: "Producer",
    summary: "Writes records to a topic, and selects the partition using the key.",
    chapter: "what-is-kafka",
    step: {
      do: [send(12)],
      until: 4 * SECOND,
      highlight: "prod:checkout",
      text: "Producer: checkout writes records to the topic orders.",
    },
  },
  {
    name: "Topic",
    summary: "A named stream of records, split into partitions.",
    chapter: "topics",
    step: { highlight: "topic:orders", text: "Topic: orders consists of the partitions P0, P1 and P2." },
  },
  {
    name: "Partition",
    summary: "An ordered, append-only log. Ordering is guaranteed only within a partition.",
    chapter: "topics",
    step: { highlight: "part:orders/1", text: "Partition: each column is one log, with a replica on each broker." },
  },
  {
    name: "Partition key",
    summary: "hash(key) % partitions. Records with the same key go to the same partition, and stay in order.",
    chapter: "keys",
    step: {
      do: [sendKey("user-42")],
      until: { kinds: ["log.appended"] },
      highlight: newestRecord,
      text: "Partition key: the hash of “user-42” maps this record to P1.",
    },
  },
  {
    name: "Broker",
    summary: "A Kafka server that stores partition replicas.",
    chapter: "replication",
    step: {
      highlight: "broker:2",
      text: "Broker: each row is one server. Broker 2 stores a replica of every partition.",
    },
  },
  {
    name: "Leader and followers",
    summary: "The leader replica serves clients. If the leader fails, an in-sync follower takes over.",
    chapter: "broker-crash",
    step: {
      highlight: "rep:orders/1@2",
      text: "Leader and followers: Broker 2 leads P1, and Brokers 1 and 3 replicate it.",
    },
  },
  {
    name: "High watermark",
    summary: "Consumers see only the records that all in-sync replicas have.",
    chapter: "replication",
    step: {
      highlight: newestRecord,
      text: "High watermark: the new record is not replicated yet, so consumers cannot read it.",
    },
  },
  {
    name: "Consumer group",
    summary: "Its members divide the partitions. Each group receives every record.",
    chapter: "groups",
    step: {
      until: { kinds: ["commit.stored"] },
      highlight: "group:billing",
      text: "Consumer group: each consumer in billing owns one partition.",
    },
  },
  {
    name: "Offset and lag",
    summary: "A group commits its progress per partition. Lag is how far the group is behind the log end.",
    chapter: "offsets",
    step: {
      do: [send(4, 1)],
      until: { kinds: ["producer.acked"] },
      highlight: "group:billing",
      text: ({ billing }) =>
        `Offset and lag: billing has not committed the newest records in P1, so its lag is ${billing?.lag}.`,
    },
  },
  {
    name: "Rebalance",
    summary: "Partitions are redistributed when consumers join, leave or crash.",
    chapter: "rebalancing",
    step: {
      do: [members(2)],
      until: stableWith(2),
      highlight: "cons:billing/C1",
      text: "Rebalance: C3 has left the group, and C1 now owns two partitions.",
    },
  },
];

const script: Script = {
  spec: ordersSpec({ partitions: 3, group: { members: 3, process_us: 100_000 } }),
  narrationSteps: CONCEPTS.map(({ step }) => step),
};

export function Concepts() {
  return (
    <>
      <p>These ten concepts summarize how Kafka works. The figure highlights each of them in one cluster.</p>
      <Figure name="Ten concepts in one cluster" script={script} drawing={Cluster} />
      <Definitions>
        {CONCEPTS.map(({ name, summary, chapter }) => (
          <Definition term={<Link to={`learn/${chapter}`}>{name}</Link>}>{summary}</Definition>
        ))}
      </Definitions>
      <h2>Try it yourself</h2>
      <p>
        The simulator runs all of this: murmur2 key hashing, replication, high watermarks, ISR-based leader election,
        heartbeats, rebalances, committed offsets, redelivery and retention. Press Space to pause at any point.
      </p>
      <p>
        Select a guided scenario, such as <Link to="explore/run/kafka-101">Kafka 101</Link>,{" "}
        <Link to="explore/run/consumer-crash">Consumer crash</Link>,{" "}
        <Link to="explore/run/broker-crash">Broker crash</Link>,{" "}
        <Link to="explore/run/hot-partition">Hot partition</Link>,{" "}
        <Link to="explore/run/scaling-consumers">Scaling consumers</Link> or{" "}
        <Link to="explore/run/many-groups">Many groups</Link>, or build your own cluster in the{" "}
        <Link to="explore/sandbox">sandbox</Link>.
      </p>
    </>
  );
}
