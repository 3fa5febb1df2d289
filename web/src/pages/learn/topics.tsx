import { useContext } from "preact/hooks";
import { CommandButton, StateContext } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { allAcked, type Script, send, set, ordersSpec } from "../../guide/script";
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
      prediction: {
        question: "A record gets offset 5 in P2. Which offset does the next record get, in P1?",
        choices: ["0", "2", "6"],
        answer: ({ partition }) => `${partition(1).leo - 1}`,
      },
      text: ({ partition }) =>
        `A later record gets the lower offset ${partition(1).leo - 1} in P1. Offsets in different partitions are not comparable.`,
    },
    {
      do: [set("topic:orders", "partitions", 4)],
      until: { kinds: ["part.created"] },
      highlight: "part:orders/3",
      text: "A fourth partition is added. It starts empty, because existing records are never moved.",
    },
  ],
};

function Controls() {
  const partitions = useContext(StateContext)?.topics[0]?.partitions ?? [];
  return (
    <>
      <span>Send to</span>
      {partitions.map(({ id }) => (
        <CommandButton label={`P${id}`} commands={[send(1, id)]} />
      ))}
      <span class="push">
        <CommandButton label="Add a partition" commands={[set("topic:orders", "partitions", partitions.length + 1)]} />
      </span>
    </>
  );
}

export function Topics() {
  return (
    <>
      <p>
        A <Term highlight="topic:orders">topic</Term> has a name, such as <code>orders</code> or <code>payments</code>,
        but it has no offsets of its own. Each of its <Term highlight="part:orders/1">partitions</Term> counts from 0,
        so it takes a topic, a partition and an <Term highlight="rec:3">offset</Term> to identify a record.
      </p>
      <p>
        Send records to different partitions, and watch each <i>log end offset</i> (LEO), the offset that the next
        record will receive. Records are never edited in place; to correct one, append another.
      </p>
      <Figure
        name="The partitions of a topic"
        claims={["a record keeps its offset"]}
        script={script}
        drawing={Logs}
        controls={<Controls />}
      />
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
