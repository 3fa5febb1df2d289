import type { GroupSpec, Spec } from "../../contract";
import { FaultButton } from "../../guide/controls";
import { Pipeline } from "../../guide/drawings";
import { Figure, FigureWithSetting } from "../../guide/figure";
import { CommonBelief, Definition, Definitions, InOttla, Link, Watch } from "../../guide/prose";
import { fault, heal, type Moment, type Script, SHORT_KEYS } from "../../guide/script";
import { docsLink } from "../../shell/site";
import { count, SECOND } from "../../text/format";

const connector = "prod:db-source";

/** A source connector copies up to `limit` rows of a table to the first of `topics`. */
const fromTable = (topics: string[], groups: GroupSpec[], limit?: number): Spec => ({
  v: 1,
  name: "Pipeline",
  cluster: { brokers: 3 },
  topics: topics.map((id) => ({ id, partitions: 1, rf: 3 })),
  producers: [{ id: "db-source", topic: "orders", source: "purchases", rate: 2, limit, keys: SHORT_KEYS }],
  groups,
});

const sink = (topic: string): GroupSpec => ({ id: "dw-sink", topic, members: 1, role: "sink", external: "warehouse" });
const source = ({ state }: Moment) => state.producers[0]?.source ?? { read: 0, stored: 0 };

const sourceCrash = (writes: string): Script => ({
  spec: fromTable(["orders"], [{ ...sink("orders"), is_idempotent: writes === "upserts" }], 6),
  narrationSteps: [
    {
      until: { kinds: ["source.stored"] },
      highlight: connector,
      text: (now) =>
        `The source connector copies rows from the table purchases to the topic orders. It has stored the source offset ${source(now).stored}.`,
    },
    {
      until: 1_400_000,
      highlight: "group:dw-sink",
      text: (now) =>
        `It has now sent ${count(source(now).read, "row")}, and the sink connector has written them to warehouse. The source offset is still ${source(now).stored}.`,
    },
    {
      do: [fault("crash", connector)],
      until: 100_000,
      text: "The source connector crashes before it stores its source offset again.",
    },
    {
      do: [heal(connector)],
      prediction: {
        question:
          "The source connector sends rows, and crashes before it stores its offset. What happens to those rows?",
        choices: ["they are lost", "they are sent again", "nothing"],
        answer: "they are sent again",
      },
      until: 5 * SECOND,
      highlight: "group:dw-sink",
      text: ({ group }) => {
        const { applied_twice, absorbed } = group("dw-sink");
        const result =
          absorbed > 0
            ? "The sink’s upserts make the duplicates harmless."
            : "The sink inserts those rows into warehouse a second time.";
        return `The source restarts at its stored offset and sends ${count(applied_twice + absorbed, "row")} again. ${result}`;
      },
    },
  ],
});

const pipeline: Script = {
  spec: fromTable(
    ["orders", "totals"],
    [
      {
        id: "aggregator",
        topic: "orders",
        members: 1,
        role: "processor",
        output: { topic: "totals" },
        is_transactional: true,
        commit_interval_us: 2 * SECOND,
      },
      { ...sink("totals"), is_idempotent: true, config: { "isolation.level": "read_committed" } },
    ],
  ),
  narrationSteps: [
    {
      until: { kinds: ["hw.advanced"] },
      highlight: connector,
      text: "The source connector reads a row from the table purchases and produces it to the topic orders.",
    },
    {
      until: SECOND,
      highlight: "group:aggregator",
      text: "The stream processor aggregator consumes orders, and writes its results to totals in an open transaction.",
    },
    { until: { kinds: ["log.marked"] } },
    {
      until: 100_000,
      highlight: "group:dw-sink",
      text: "The transaction commits. The sink connector can now read those results, and writes them to warehouse.",
    },
  ],
};

export function ConnectAndStreams() {
  return (
    <>
      <p>
        Many Kafka applications either copy data between Kafka and another system, or transform one topic into another.{" "}
        <i>Kafka Connect</i> does the first, and a <i>stream processor</i> does the second. To the brokers, both are
        ordinary producers and consumers.
      </p>
      <h2>Kafka Connect</h2>
      <CommonBelief>
        that connectors run inside the brokers. They run in separate worker processes, which you deploy and scale
        independently.
      </CommonBelief>
      <p>
        Kafka Connect is a framework that runs reusable plugins called connectors. You configure them through a REST
        API.
      </p>
      <Definitions>
        <Definition term="Source connector">
          Reads an external system and produces to a topic. For example, Debezium captures the changes in a database.
        </Definition>
        <Definition term="Sink connector">
          Consumes a topic and writes to an external system, such as a data warehouse or a search index.
        </Definition>
        <Definition term="Task">A part of a connector’s work, such as some tables or some partitions.</Definition>
        <Definition term="Worker">
          A process that runs tasks. In distributed mode, the tasks of a failed worker move to the other workers.
        </Definition>
      </Definitions>
      <p>
        A sink connector tracks its progress with committed offsets, like any consumer group. A source connector
        periodically stores a <i>source offset</i>, its position in the external system, in a Kafka topic. The interval
        is <code>offset.flush.interval.ms</code>: 1 minute by default, and 2 seconds in this figure.
      </p>
      <FigureWithSetting
        name="A source connector restarts from its source offset"
        claims={["a side effect is never undone", "an upsert takes effect once"]}
        script={sourceCrash}
        drawing={Pipeline}
        controls={<FaultButton target={connector} />}
        setting="Sink writes"
        values={["inserts", "upserts"]}
        rule={(choice) => <>The sink connector {choice} rows.</>}
      />
      <p>
        Connectors are therefore at-least-once by default. With <code>exactly.once.source.support=enabled</code>, a
        worker writes records and source offsets in one <Link to="learn/exactly-once">transaction</Link>, if the
        connector supports it. A sink can always receive a record again, so its writes should be idempotent. An{" "}
        <i>upsert</i>, for example, replaces the row that has the same key.
      </p>
      <Watch at="sideEffect">Watch a repeated write reach an external system</Watch>
      <h2>Stream processing</h2>
      <p>
        A stream processor continuously reads topics, filters, joins or aggregates their records, and writes the results
        to other topics. There are two widely used options.
      </p>
      <Definitions>
        <Definition term="Kafka Streams">
          A Java library that is part of Apache Kafka and runs inside your application. Its instances form a consumer
          group, so the input partitions limit its parallelism.
        </Definition>
        <Definition term="Apache Flink">
          A separate distributed system that runs jobs on its own cluster, and connects to Kafka and other systems.
        </Definition>
      </Definitions>
      <Figure
        name="A pipeline from a database to a warehouse"
        claims={["read_committed hides open and aborted records"]}
        script={pipeline}
        drawing={Pipeline}
        controls={<FaultButton target="cons:aggregator/C1" labels={["Crash aggregator", "Restart aggregator"]} />}
      />
      <InOttla>
        The connectors and the processor in the explorer are stand-ins: small, stateless applications built on Ottla’s
        client library. Ottla has no connector runtime or stream processor of its own.{" "}
        <Link to={docsLink("develop/kafka-connect")}>Kafka Connect</Link>,{" "}
        <Link to={docsLink("develop/streams")}>Kafka Streams</Link> and{" "}
        <Link to={docsLink("develop/flink")}>Flink</Link> run against it unchanged.
      </InOttla>
      <h2>State stores and changelogs</h2>
      <CommonBelief>
        that a processor’s state is lost with its machine. The local store is only a copy, which can be rebuilt from the
        changelog or a checkpoint.
      </CommonBelief>
      <p>
        An aggregation, such as a total per customer, needs state. Kafka Streams keeps it in a local <i>state store</i>,
        and writes the updates to a compacted <i>changelog topic</i>. After a failure, another instance restores the
        store by replaying the changelog. With <code>processing.guarantee=exactly_once_v2</code>, the output, the
        changelog and the input offsets are committed in one transaction.
      </p>
      <p>
        Flink instead saves its state and its input offsets in periodic <i>checkpoints</i>, outside Kafka. Its
        exactly-once sink commits a Kafka transaction when a checkpoint completes, so the checkpoint interval determines
        how soon <code>read_committed</code> consumers see the output.
      </p>
      <Watch at="transactions">Watch a stream processor recover from a crash</Watch>
    </>
  );
}
