import type { Command, Compatibility, ErrorPolicy, GroupSpec, OrderSchema, Spec } from "../../contract";
import { CommandButton, SendButton } from "../../guide/controls";
import { Pipeline } from "../../guide/drawings";
import { FigureWithSetting } from "../../guide/figure";
import { CommonBelief, Definition, Definitions, InOttla, Watch } from "../../guide/prose";
import { type Moment, newestRecord, ordersSpec, type Script, send, set, SHORT_KEYS } from "../../guide/script";
import { SECOND } from "../../text/format";

/** The producer and the group both start with the first version of the schema. */
function withRegistry(compatibility: Compatibility, group?: Partial<GroupSpec>): Spec {
  const spec = ordersSpec({ keys: SHORT_KEYS, group: { members: 1, schema: "base", ...group } });
  const producers = spec.producers?.map((producer) => ({ ...producer, schema: "base" as const }));
  return { ...spec, producers, registry: { compatibility } };
}

const processed = (records: number) => (moment: Moment) => moment.group("billing").processed === records;

const sendWith = (schema: OrderSchema) => [set("prod:checkout", "schema", schema), send(1)];

const evolution = (compatibility: string): Script => ({
  spec: withRegistry(compatibility as Compatibility),
  narrationSteps: [
    {
      do: [send(2)],
      until: processed(2),
      highlight: "registry",
      text: "The serializer in checkout has registered version 1. The deserializer in billing has fetched that schema by its id.",
    },
    {
      do: [set("prod:checkout", "schema", "optional_field"), send(2)],
      until: processed(4),
      highlight: "registry",
      text: "Version 2 adds the optional field coupon. The registry accepts it, and billing ignores the new field.",
    },
    {
      do: sendWith("removed_field"),
      until: { kinds: ["producer.failed", "consumer.poisoned"] },
      prediction: {
        question: "The producer’s schema drops a field that billing needs. Which step fails?",
        choices: ["the send", "the read", "neither"],
        answer: ({ event }) => (event.kind === "producer.failed" ? "the send" : "the read"),
      },
      highlight: "registry",
      text: ({ event }) =>
        event.kind === "producer.failed"
          ? "The next schema removes amount, so billing could not read it. The registry rejects it, and the record never reaches the log."
          : "Version 3 removes amount. It can read old data, so the registry accepts it. But billing was not upgraded first, and cannot deserialize the record.",
    },
  ],
});

const POISON_PILL: Command = { type: "send", prod: "checkout", value: "not Avro", is_raw: true };

const POLICIES: Record<string, ErrorPolicy> = {
  crashes: "crash",
  "skips it": "skip",
  "dead-letters it": "dead_letter",
};

function poisonPill(policy: string): Script {
  const hasDeadLetters = POLICIES[policy] === "dead_letter";
  const spec = withRegistry("BACKWARD", {
    config: { "max.poll.records": "1" },
    on_error: POLICIES[policy],
    dead_letters: hasDeadLetters ? "orders-dlq" : undefined,
  });
  if (hasDeadLetters) spec.topics.push({ id: "orders-dlq", partitions: 1, rf: 3 });
  return {
    spec,
    narrationSteps: [
      {
        do: [send(2)],
        until: processed(2),
        text: "The group billing has deserialized and processed two valid records.",
      },
      {
        do: [POISON_PILL],
        until: { kinds: ["consumer.poisoned"] },
        highlight: newestRecord,
        text: "A record bypasses the serializer. The broker appends it at offset 2, but billing cannot deserialize it.",
      },
      { do: [send(3)], until: 7 * SECOND, highlight: "group:billing", text: poisonPillOutcome },
    ],
  };
}

function poisonPillOutcome({ group }: Moment): string {
  const { dead_lettered, discarded, deserialization_errors, lag } = group("billing");
  if (dead_lettered > 0)
    return "The consumer has copied the record to orders-dlq for inspection, and processed the three records after it.";
  if (discarded > 0)
    return "The consumer has skipped the record and processed the three after it. The skipped order is never billed.";
  return `Each restart resumes at offset 2, so the consumer has failed ${deserialization_errors} times. Three valid records are blocked, and the lag is ${lag}.`;
}

export function Schemas() {
  return (
    <>
      <p>
        To a Kafka broker, keys and values are only bytes. Producers and consumers must agree on what those bytes mean,
        even when the applications are deployed separately. A <i>schema</i> defines a record’s fields and their types,
        in one of three common formats.
      </p>
      <Definitions>
        <Definition term="Avro">
          A compact binary format. Decoding it requires the schema that the writer used.
        </Definition>
        <Definition term="Protobuf">
          A binary format that identifies fields by number, so they can be renamed.
        </Definition>
        <Definition term="JSON Schema">Validation rules for JSON, which is larger but human-readable.</Definition>
      </Definitions>
      <h2>The Schema Registry</h2>
      <p>
        A <i>Schema Registry</i> stores schemas and assigns an id to each. The versions of a schema are grouped under a{" "}
        <i>subject</i>, such as <code>orders-value</code>. The producer’s <i>serializer</i> registers its schema or
        looks it up, and writes the id in front of each value. This layout is called the <i>wire format</i>:
      </p>
      <dl class="wire-format">
        <div>
          <dt>Magic byte</dt>
          <dd>
            <code>00</code>
          </dd>
        </div>
        <div>
          <dt>Schema id, 4 bytes</dt>
          <dd>
            <code>00 00 00 01</code>
          </dd>
        </div>
        <div>
          <dt>Avro data: order “A7”, amount 25</dt>
          <dd>
            <code>04 41 37 32</code>
          </dd>
        </div>
      </dl>
      <CommonBelief>
        that every record passes through the registry. Clients cache schemas and ids, and contact the registry only on a
        cache miss.
      </CommonBelief>
      <p>
        The consumer’s <i>deserializer</i> reads the id, fetches that schema from the registry, and decodes the rest.
        Protobuf values also identify their message type after the id.
      </p>
      <InOttla>
        The registry is built into every broker, and implements the REST API of Confluent Schema Registry. Apache Kafka
        does not include a registry, so you run one as a separate service. Both Ottla and Confluent store schemas in the
        topic <code>_schemas</code>.
      </InOttla>
      <h2>Schema evolution</h2>
      <p>
        A subject’s <i>compatibility level</i> determines which new versions the registry accepts, and therefore which
        applications you must upgrade first.
      </p>
      <Definitions>
        <Definition term="BACKWARD">
          The new schema can read data written with the previous one. Upgrade consumers first. This is the default.
        </Definition>
        <Definition term="FORWARD">
          The previous schema can read data written with the new one. Upgrade producers first.
        </Definition>
        <Definition term="FULL">Both directions are compatible. Upgrade in any order.</Definition>
        <Definition term="NONE">The registry does not check compatibility.</Definition>
      </Definitions>
      <FigureWithSetting
        name="The producer is upgraded before the consumer"
        claims={["full compatibility keeps records readable"]}
        script={evolution}
        drawing={Pipeline}
        controls={
          <>
            <CommandButton label="Send version 1" commands={sendWith("base")} />
            <CommandButton label="Add coupon" commands={sendWith("optional_field")} />
            <CommandButton label="Remove amount" commands={sendWith("removed_field")} />
          </>
        }
        setting="Compatibility level"
        values={["FULL", "BACKWARD"]}
        rule={(choice) => <>The compatibility level is {choice}.</>}
      />
      <CommonBelief>
        that adding a field is always safe. In Avro, a new field is backward compatible only if it has a default value.
      </CommonBelief>
      <p>
        These levels compare a new schema only with the latest version. If consumers replay older records, use a
        transitive level such as <code>BACKWARD_TRANSITIVE</code>, which checks all versions.
      </p>
      <Watch at="schemaBreak">Watch a backward compatible change break an old consumer</Watch>
      <h2>Poison pills and dead letter queues</h2>
      <p>
        A <i>poison pill</i> is a record that a consumer can never deserialize or process. If the consumer crashes, it
        restarts at its committed offset and fails on the same record again. That one record blocks the rest of its
        partition.
      </p>
      <FigureWithSetting
        name="A poison pill"
        claims={["a poison pill blocks a consumer that crashes"]}
        script={poisonPill}
        drawing={Pipeline}
        controls={
          <>
            <SendButton />
            <CommandButton label="Send a poison pill" commands={[POISON_PILL]} />
          </>
        }
        setting="Error handling"
        values={["crashes", "skips it", "dead-letters it"]}
        rule={(choice) => <>On an invalid record, the consumer {choice}.</>}
      />
      <p>
        Skipping the record unblocks the partition, but that record is never processed. It is usually better to copy it
        to a <i>dead letter queue</i> (DLQ), an ordinary topic from which you can inspect, fix and resend it. The client
        does this, not the broker.
      </p>
      <Watch at="poisonPill">Watch a poison pill cause a crash loop</Watch>
      <h2>Broker-side validation</h2>
      <p>
        A registry cannot stop a producer that does not use it. Apache Kafka’s brokers do not validate values, so any
        client with write access can append a poison pill.
      </p>
      <InOttla>
        With the topic config <code>confluent.value.schema.validation=true</code>, the leader checks that each value has
        a schema id that is registered for its subject. With <code>ottla.value.payload.validation=true</code>, it also
        decodes the value. If any record is invalid, the leader rejects the batch with <code>INVALID_RECORD</code>. Both
        configs are off by default, as in these figures.
      </InOttla>
    </>
  );
}
