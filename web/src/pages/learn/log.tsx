import { Figure } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, Definition, Definitions, Link, Term, Watch } from "../../guide/prose";
import { capitalize, spelledCount } from "../../text/format";

const script: Script = {
  spec: ordersSpec({ brokers: 1, group: { members: 1, process_us: 200_000 } }),
  narrationSteps: [
    {
      do: [send(5)],
      until: ({ billing }) => billing?.offsets[0]?.committed === 5,
      text: "The log contains five records, and billing has read all of them.",
    },
    {
      do: [send(1)],
      until: { kinds: ["producer.request"] },
      highlight: "rec:6",
      text: "The producer checkout sends another record. It does not know which consumers will read it.",
    },
    {
      until: { kinds: ["hw.advanced"] },
      highlight: "rec:6",
      text: "The broker appends the record to the end of the log.",
    },
    {
      until: { kinds: ["commit.stored"] },
      highlight: "group:billing",
      text: "The consumer in billing reads the record and commits its progress. The record stays in the log.",
    },
    { do: [{ type: "skip", days: 3 }], until: 2_000_000 },
    {
      do: [
        {
          type: "add",
          what: "group",
          spec: { id: "audit", topic: "orders", members: 1, process_us: 700_000, config: { "max.poll.records": "1" } },
        },
      ],
      until: { kinds: ["consumer.positioned"], d: { group: "audit" } },
      highlight: "group:audit",
      text: ({ state, last }) =>
        `${capitalize(spelledCount(state.skipped_days, "day"))} later, a new application, audit, starts to read at offset ${last("consumer.positioned").d.offset}.`,
    },
    {
      until: { kinds: ["commit.stored"], d: { group: "audit", offset: 6 } },
      highlight: "group:audit",
      text: "Now audit has read the same six records. Neither checkout nor billing had to change.",
    },
  ],
};

export function TheLog() {
  return (
    <>
      <p>
        Apache Kafka is a distributed, durable <Term highlight="part:orders/0">log</Term> of events. Applications append
        events to it, and Kafka stores them in order on a cluster of servers. Any number of other applications can read
        them, immediately or days later. Kafka calls an event a <i>record</i>, or a message.
      </p>
      <p>There are three roles:</p>
      <Definitions>
        <Definition term={<Term highlight="prod:checkout">Producers</Term>}>
          Applications that write records. Here, checkout publishes one record per order.
        </Definition>
        <Definition term={<Term highlight="part:orders/0">Brokers</Term>}>
          The Kafka servers, which store the records. A group of brokers is a <i>cluster</i>.
        </Definition>
        <Definition term={<Term highlight="group:billing">Consumers</Term>}>
          Applications that read and process records. Here, billing charges for each order.
        </Definition>
      </Definitions>
      <Figure name="A log with one producer and two consumer groups" script={script} drawing={Logs} />
      <CommonBelief>
        that Kafka is a message queue. A queue deletes a message once it is consumed. A log retains it, and each
        application tracks its own progress.
      </CommonBelief>
      <p>
        Producers and consumers never communicate directly; they connect only to brokers. This decoupling means that a
        slow consumer does not delay the producer or other applications. You can add a consumer next month, and it can
        read the retained history without any change to the producer.
      </p>
      <p>
        An append-only log that many readers share is the reason why Kafka is at the center of{" "}
        <Link to="explore/sandbox?variant=payments">payment systems</Link>,{" "}
        <Link to="explore/sandbox?variant=analytics">analytics pipelines</Link> and{" "}
        <Link to="explore/sandbox?variant=orders">microservice architectures</Link>.
      </p>
      <Watch at="firstOrder">Follow one record from producer to consumer</Watch>
      <h2>How to use this guide</h2>
      <p>
        This guide describes Apache Kafka 4.x. Its figures run on Ottla, a Kafka-compatible platform, and the text notes
        where the two differ. Each figure starts a small cluster and shows what that cluster did. The broker and client
        code is real; only the clock, the network and the disks are simulated.
      </p>
      <p>
        Press Space to pause a figure, and select a dot below it to go to a step. Each section links to a scenario that
        you can run and change in the simulator.
      </p>
    </>
  );
}
