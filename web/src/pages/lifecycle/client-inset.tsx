// Shows the inside of the client that is handling the record: first the producer, then the consumer.

import type { ComponentChildren } from "preact";
import { range } from "../../marks/geometry";
import { lastOf, type View } from "../../simulation/view";
import { count, number } from "../../text/format";
import { partitionOf } from "../../text/names";
import { batchOf, currentStep, KEY, offsetsOf, PARTITION, REC, STEPS } from "./steps";
import "./client-inset.css";

/** The height of `.client-inset`, including its margin. */
export const INSET_HEIGHT = 112;
/** A magic byte and a four-byte schema id precede the Avro data. */
const PREFIX_BYTES = 5;
const POLL_STEP = STEPS.findIndex(({ name }) => name === "Poll");

/** A component of a client, and what it has done with the record so far. */
interface Station {
  name: string;
  /** The glossary term. */
  word: string;
  picture: ComponentChildren;
  caption: string;
}

export function ClientInset({ view }: { view: View }) {
  const step = currentStep(view);
  const isConsumer = step >= POLL_STEP;
  const member = lastOf(view.tracked, "consumer.processed")?.d.member;
  const title = isConsumer ? `From consumer ${member} to the group coordinator` : "Inside producer Orders";
  const stations = isConsumer ? consumerStations(view) : producerStations(view);
  const current = isConsumer ? (step === POLL_STEP ? 2 : 4) : Math.min(step, 4);
  return (
    <section class="client-inset" aria-label={title}>
      <b>{title}</b>
      <ol>
        {stations.map(({ name, word, picture, caption }, index) => (
          <li key={name} aria-current={index === current} data-word={word}>
            <b>{name}</b>
            <div>{picture}</div>
            <small>{caption}</small>
          </li>
        ))}
      </ol>
    </section>
  );
}

function producerStations(view: View): Station[] {
  const { tracked, state } = view;
  const [serialized, partitioned] = [lastOf(tracked, "producer.serialized"), lastOf(tracked, "producer.partitioned")];
  const [request, acked] = [lastOf(tracked, "producer.request"), lastOf(tracked, "producer.acked")];
  const batch = batchOf(view);
  const waiting = batch ?? state.producers[0]?.batches.find(({ part }) => partitionOf(part) === PARTITION);
  const isWaiting = waiting?.to === null;
  return [
    { name: "producer.send()", word: "Record", picture: <Record />, caption: "a key and a value" },
    {
      name: "Serializer",
      word: "Serializer",
      picture: serialized && <Bytes schemaId={serialized.d.schema_id} size={serialized.d.value_bytes} />,
      caption: serialized ? "id from the Schema Registry" : "objects to bytes",
    },
    {
      name: "Partitioner",
      word: "Partitioner",
      picture: range(0, state.topics[0]?.partitions.length ?? 0).map((id) => (
        <span class={partitioned && id === partitionOf(partitioned.d.part) ? "field tracked" : "field"}>P{id}</span>
      )),
      caption: partitioned
        ? `${partitioned.d.masked} % ${partitioned.d.n} = ${partitionOf(partitioned.d.part)}`
        : "murmur2(key) % partitions",
    },
    {
      name: "Accumulator",
      word: "Accumulator",
      picture: (
        <>
          P{PARTITION} <Batch recs={isWaiting ? waiting.recs : []} />
        </>
      ),
      caption: isWaiting
        ? `batch of ${count(waiting.recs.length, "record")}, ${waiting.bytes} B`
        : "one batch per partition",
    },
    {
      name: "Sender",
      word: "Sender",
      picture: request && !isWaiting && (
        <>
          {acked ? <span class="field tracked">ack</span> : <Batch recs={request.recs} />}
          {acked ? `from Broker ${acked.d.from}` : `to Broker ${request.d.to}`}
        </>
      ),
      caption: acked
        ? "the callback runs"
        : request && !isWaiting
          ? "in flight, waiting for the ack"
          : "sends to the leader",
    },
  ];
}

function consumerStations(view: View): Station[] {
  const { tracked, state } = view;
  const [polled, serialized] = [lastOf(tracked, "consumer.polled"), lastOf(tracked, "producer.serialized")];
  const [offsets, stored, group] = [offsetsOf(view), lastOf(tracked, "commit.stored"), state.groups[0]];
  return [
    {
      name: "consumer.poll()",
      word: "Fetch",
      picture: (
        <>
          <Batch recs={polled?.recs ?? []} /> from Broker {polled?.d.from}
        </>
      ),
      caption: `position ${number(offsets?.position)}`,
    },
    {
      name: "Deserializer",
      word: "Serializer",
      picture: serialized && <Bytes schemaId={serialized.d.schema_id} size={serialized.d.value_bytes} />,
      caption: "looks up the schema by id",
    },
    { name: "Application", word: "Record", picture: <Record />, caption: "processes the record" },
    {
      name: "commitSync()",
      word: "Manual commit",
      picture: stored && (
        <span class="field">
          P{PARTITION}, offset {stored.d.offset}
        </span>
      ),
      caption: stored ? "to the group coordinator" : "not committed yet",
    },
    {
      name: "__consumer_offsets",
      word: "__consumer_offsets",
      picture: (
        <span class={stored ? "field tracked" : "field"}>
          {group?.id}, P{PARTITION}: {number(offsets?.committed)}
        </span>
      ),
      caption: group?.coordinator == null ? "no coordinator" : `stored on Broker ${group.coordinator}`,
    },
  ];
}

const Record = () => (
  <>
    <span class="field tracked">{KEY}</span>
    <span class="field">{"{…}"}</span>
  </>
);

const Bytes = ({ schemaId, size }: { schemaId: number | null; size: number }) => (
  <>
    <span class="field tracked">schema {schemaId}</span>
    <span class="field">Avro, {size - PREFIX_BYTES} B</span>
  </>
);

const Batch = ({ recs }: { recs: number[] }) => (
  <span class="batch" role="img" aria-label={`A batch of ${count(recs.length, "record")}`}>
    {recs.map((rec) => (
      <i class={rec === REC ? "tracked" : undefined} />
    ))}
  </span>
);
