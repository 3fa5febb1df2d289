import type { ComponentChildren, ComponentType } from "preact";
import { failoverOf, Members, offsetsOf, replicasOf } from "../../guide/drawings";
import type { DrawingProps } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import type { Claims } from "../../simulation/claim";
import { type NARRATION_STEPS, FOLLOWED } from "./run";

interface Component {
  id: keyof typeof NARRATION_STEPS;
  title: string;
  /** What the component is and why it is needed. */
  why: ComponentChildren;
  how: ComponentChildren;
  /** Completes the sentence "Watch for ...". */
  watch: string;
  claims: Claims;
  drawing: ComponentType<DrawingProps>;
}

export const COMPONENTS: Component[] = [
  {
    id: "producer",
    title: "Producer",
    why: "The producer is the client application that publishes records to a topic. It sends each record directly to the broker that leads the record’s partition, so no routing tier limits throughput.",
    how: (
      <>
        Its <i>serializer</i> converts the record to bytes, and its <i>partitioner</i> selects a partition from the key.
        The <i>accumulator</i> collects records in a batch of bounded size, and the <i>sender</i> sends the batch in a
        produce request. <code>acks</code> determines which replicas must have the batch before it is acknowledged, and
        so trades latency for durability.
      </>
    ),
    watch:
      "a keyed record moving through partitioning, batching and the produce request before the leader’s log changes.",
    claims: ["a record keeps its offset"],
    drawing: (props) => <Logs {...props} showsFormula />,
  },
  {
    id: "leader",
    title: "Broker Leader",
    why: "Each partition has one leader: the broker that serves its writes and, by default, its reads. Because all writes go through one broker, the partition has a single order.",
    how: (
      <>
        The leader validates each batch, assigns the next offsets, and appends the batch to its local append-only log.
        Its <i>log end offset</i> (LEO) is the offset that the next record will receive. The leader also coordinates
        replication by tracking how far each follower has fetched.
      </>
    ),
    watch: "the leader’s log end offset, which increases only when the request arrives.",
    claims: ["the high watermark waits for the ISR"],
    drawing: replicasOf(FOLLOWED),
  },
  {
    id: "followers",
    title: "Follower Replicas",
    why: "Followers provide fault tolerance. They maintain copies of the partition’s log on other brokers, so that one of them can take over if the leader fails. By default, they serve no clients.",
    how: (
      <>
        Each follower continuously fetches new records from the leader. A fetch for offset 6 also tells the leader that
        the follower has everything below 6. Once every in-sync replica has a record, the <i>high watermark</i> advances
        past it. The record is then <i>committed</i>, and consumers can read it.
      </>
    ),
    watch: "the followers fetching the record until their log end offsets match the leader’s.",
    claims: ["the high watermark waits for the ISR"],
    drawing: replicasOf(FOLLOWED),
  },
  {
    id: "isr",
    title: "ISR Tracker",
    why: "If the leader waited for every follower, one failed broker would block all writes. The leader therefore waits only for the in-sync replicas (ISR): itself and the followers that keep up. The tracker is part of the leader, not a separate process.",
    how: (
      <>
        The threshold is a time, not a number of records. If a follower has not caught up with the leader for{" "}
        <code>replica.lag.time.max.ms</code>, the leader asks the controller to remove it from the ISR at its next
        periodic check. The default is 30 seconds; this run uses 5 seconds.
      </>
    ),
    watch: "Broker 3 leaving and rejoining the ISR, which the bracket on the right marks.",
    claims: ["the high watermark waits for the ISR"],
    drawing: replicasOf(FOLLOWED),
  },
  {
    id: "controller",
    title: "Controller",
    why: "The controller manages the cluster’s metadata and administrative actions, such as creating a topic. It alone decides which replica leads each partition. In Kafka 4.x, it is the active member of a KRaft (Kafka Raft) quorum, which can run on dedicated nodes or together with brokers. With ZooKeeper, one of the brokers had this role, and was called the controller broker.",
    how: "The controller receives heartbeats from every broker. When a broker’s session expires, the controller fences that broker and elects an in-sync follower for each partition that the broker led. If only the broker’s process dies, Ottla detects the closed connection and fences the broker immediately, whereas Apache Kafka still waits for the session timeout.",
    watch: "the order of events: the heartbeats stop, the session expires, and only then does the election occur.",
    claims: ["only an unclean election loses acknowledged records"],
    drawing: failoverOf(FOLLOWED),
  },
  {
    id: "group",
    title: "Consumer Group",
    why: "A consumer group scales consumption by distributing a topic’s partitions across several instances of an application, which process records concurrently.",
    how: "The consumers subscribe to the topic, and each partition is assigned to exactly one consumer. Each consumer fetches committed records, those below the high watermark, from the leaders of its partitions.",
    watch: "the throughput with one, two and three consumers.",
    claims: ["one partition, one consumer"],
    drawing: Members,
  },
  {
    id: "offsets",
    title: "Offset Store",
    why: "Consumers restart, and partitions are reassigned. The offset store records each group’s progress durably, so that the next owner of a partition can resume where the previous one stopped.",
    how: (
      <>
        After processing records, a consumer commits the next offset to read. The <i>group coordinator</i>, the broker
        that manages the group, appends a commit record to the internal topic <code>__consumer_offsets</code>, which is
        replicated like any other topic.
      </>
    ),
    watch: "the position advancing at the poll, and the committed offset advancing only after processing.",
    claims: ["the lag is what follows the committed offset"],
    drawing: offsetsOf(FOLLOWED),
  },
  {
    id: "lag",
    title: "Lag Monitor",
    why: "A slow consumer causes no errors, only a growing backlog. A lag monitor tracks that backlog for each group and partition: the lag is the leader’s log end offset minus the group’s committed offset.",
    how: (
      <>
        With Apache Kafka, you use <code>kafka-consumer-groups.sh</code> or an external exporter. Ottla has a built-in
        metric, <code>ottla_group_lag_records</code>. Both measure up to the high watermark, which equals the log end
        offset once all records are replicated.
      </>
    ),
    watch: "the committed offset reaching the log end offset: 42 minus 42 equals zero lag.",
    claims: ["the lag is what follows the committed offset"],
    drawing: offsetsOf(FOLLOWED, { isLogOnly: true }),
  },
];
