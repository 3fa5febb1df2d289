import { Figure } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { allAcked, type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, Term, Watch } from "../../guide/prose";

const script: Script = {
  spec: ordersSpec({ partitions: 3, rf: 1 }),
  narrationSteps: [
    {
      do: [send(4, 0), send(2, 1), send(5, 2)],
      until: allAcked,
      text: "The topic orders has three partitions on three brokers. Each partition numbers its records from 0.",
    },
    {
      do: [send(1, 2)],
      until: allAcked,
      highlight: "rec:12",
      text: ({ partition }) =>
        `A record is appended to exactly one partition. This one gets offset ${partition(2).leo - 1} in P2.`,
    },
    {
      do: [send(1, 1)],
      until: allAcked,
      highlight: "rec:13",
      text: ({ partition }) =>
        `A later record gets the lower offset ${partition(1).leo - 1} in P1. Offsets in different partitions are not comparable.`,
    },
    {
      do: [{ type: "set", target: "topic:orders", key: "partitions", value: 4 }],
      until: { kinds: ["part.created"] },
      highlight: "part:orders/3",
      text: "A fourth partition is added. It starts empty, because existing records are never moved.",
    },
  ],
};

export function Topics() {
  return (
    <>
      <p>
        Records are organized into <Term highlight="topic:orders">topics</Term>. A topic is a named stream of records,
        such as <code>orders</code> or <code>payments</code>, and it is split into{" "}
        <Term highlight="part:orders/1">partitions</Term>. Each partition is an ordered, append-only log.
      </p>
      <p>
        A new record is appended to the end of a partition and receives the next <Term highlight="rec:3">offset</Term>:
        0, 1, 2 and so on. The offset that the next record will receive is the <i>log end offset</i> (LEO). Records are
        never edited in place; to correct one, append another.
      </p>
      <Figure name="The partitions of a topic" script={script} drawing={Logs} />
      <CommonBelief>
        that Kafka keeps a topic in order. It keeps each partition in order. A topic has a total order only if it has
        one partition.
      </CommonBelief>
      <p>
        Partitions are how Kafka scales. They can be stored on different brokers and read by different consumers in
        parallel. The trade-off is that ordering is guaranteed only within a partition. Of two records in different
        partitions, either may be read first.
      </p>
      <Watch at="threeReaders">Watch three consumers read in parallel</Watch>
      <h2>Choosing the number of partitions</h2>
      <p>
        Create at least as many partitions as the number of consumers that will share the work. You can add partitions
        later, but you can never remove them. Adding partitions also changes which partition a key maps to, so a key’s
        new records can be read before its older ones.
      </p>
      <Watch at="keyMoves">Watch a key move when a partition is added</Watch>
    </>
  );
}
