// Narration for the most recently sent record.

import { INCIDENTS, leadingIncident, narrateIncident } from "../../cluster/incidents";
import { isMisdirected, isUnanswerable, narrateRecord } from "../../cluster/journey";
import type { EventOf } from "../../contract";
import { duration, number, spelledCount, type NarrationText } from "../../text/format";
import { partitionOf, partName } from "../../text/names";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../../simulation/view";
import { historyOf, SENDS_AND_APPENDS } from "./key-history";
import { recordProgressOf, SCHEMA_EVENTS, type RecordProgress } from "./record-progress";

const RECORD_EVENTS = [
  "producer.serialized",
  "producer.batched",
  "producer.request",
  "log.appended",
  "log.copied",
  "log.deduplicated",
  "hw.advanced",
  "producer.retry",
  "producer.redirected",
  "producer.acked",
  "producer.failed",
] as const;
const LOOKUPS = { kinds: [...SCHEMA_EVENTS] };
/** The approximate real time that the linger countdown takes, regardless of `linger.ms`. */
const LINGER_SHOWN_MS = 1200;
export const HOLD_MS = 2000;

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [
    { list: INCIDENTS, limit: 12 },
    { list: [LOOKUPS], limit: 1 },
    { list: [{ kinds: ["command.given"] }], limit: 1 },
    SENDS_AND_APPENDS,
  ],
  follow: ({ state }) => state.ledger.sent || null,
  narrationSteps: ({ rec }) => [
    ...INCIDENTS,
    { kinds: ["producer.acked", "schema.requested", "schema.resolved"] },
    ...(rec === null ? [] : [{ kinds: [...RECORD_EVENTS], rec }]),
  ],
  // A producer may retry many times while there is no leader. Slow down the narration only for the first attempts.
  hold({ tracked, event, pastEvents }) {
    if (event.kind === "schema.requested" || event.kind === "schema.resolved") return HOLD_MS;
    if (event.kind === "producer.serialized" && event.d.schema_id === null) return 0;
    if (["producer.request", "producer.retry"].includes(event.kind) && ofKind(tracked, "producer.retry").length > 1)
      return 0;
    return [tracked.at(-1), leadingIncident(pastEvents)].some((notable) => notable?.seq === event.seq) ? HOLD_MS : 0;
  },
  // Pause after the acknowledgement or error, because nothing happens until the next send.
  pausesAt: ({ event, state }) =>
    (event.kind === "producer.acked" || event.kind === "producer.failed") &&
    state.producers.every(({ batches }) => batches.length === 0) &&
    state.brokers.every(({ faults }) => faults.length === 0),
  speed({
    state: {
      producers: [producer],
    },
    t_us,
  }) {
    const linger_ms = Number(producer?.config["linger.ms"]);
    const isLingering = producer?.batches.some(
      ({ sent_us, opened_us }) => sent_us === null && t_us - opened_us < linger_ms * 1000,
    );
    return isLingering ? linger_ms / LINGER_SHOWN_MS : 1;
  },
};

export function narrate(view: View): NarrationText {
  const [progress, last, incident] = [
    recordProgressOf(view),
    lastOf(view.tracked, ...RECORD_EVENTS),
    leadingIncident(view.pastEvents),
  ];
  const notable =
    incident &&
    incident.on !== `prod:${progress.sent?.d.prod}` &&
    incident.seq > ((last ?? progress.sent)?.seq ?? 0) &&
    narrateIncident(incident, view.state);
  if (notable) return notable.text;
  if (!progress.sent)
    return [
      "A record passes through six stages to reach the log and its replicas.",
      "Enter a key and a value below, and send it.",
    ];
  if (progress.rejection) return narrateRejection(progress.rejection, view);
  if (progress.failed) return narrateRecord(view.tracked, view.state) ?? [`${progress.failed.text}.`, ""];
  if (!last || !progress.partitioned || last.kind === "producer.serialized") return narrateSerializer(progress);
  if (progress.acked && progress.offset !== null) return narrateArrival(progress, progress.partitioned, view);
  const plain = narrateRecord(view.tracked, view.state) ?? [`${last.text}.`, ""];
  switch (last.kind) {
    case "producer.batched":
      return [
        `The accumulator adds the record to a batch for ${partName(last.d.part)}.`,
        explainPartitioning(progress.partitioned),
      ];
    case "producer.request":
      return isMisdirected(last, view.state) || isUnanswerable(last, view.state)
        ? plain
        : narrateRequest(last, progress, view);
    case "log.appended":
      return hasRolled(progress) ? [plain[0], ROLLED] : plain;
    case "log.copied":
      return [
        `Broker ${last.d.broker}, a follower, fetches the record from the leader.`,
        "The follower’s next fetch request confirms that it has the record.",
      ];
    case "log.deduplicated":
      return [
        `Broker ${last.d.broker} recognizes the batch by its sequence number.`,
        "It acknowledges the batch again, without appending a duplicate.",
      ];
    case "hw.advanced":
      return [
        "Every replica in the ISR has the record, so the high watermark advances.",
        "Consumers can now read it, and the leader sends the ack.",
      ];
    default:
      return plain;
  }
}

function narrateSerializer({ serialized, lookup, version }: RecordProgress): NarrationText {
  if (version)
    return [
      `The serializer writes the magic byte, schema id ${version.id} and the Avro data.`,
      lookup ? "The value matches the schema. The record carries only the schema’s id." : CACHED,
    ];
  if (serialized)
    return ["The serializer turns the key and value into bytes.", "Without a schema, the value is not validated."];
  switch (lookup?.kind) {
    case "schema.requested":
      return [
        "The serializer sends the schema to Schema Registry.",
        "It needs the schema’s id before it can write the record.",
      ];
    case "schema.registered":
      return [
        `Schema Registry stores the schema as version ${lookup.d.version} of ${lookup.d.subject}.`,
        `The schema has id ${lookup.d.id}.`,
      ];
    case "schema.resolved":
      return [
        `Schema Registry responds with schema id ${lookup.d.id}.`,
        "The serializer caches the id for later records.",
      ];
    case "schema.rejected":
      return ["Schema Registry rejects the schema as incompatible.", "The serializer receives no schema id."];
    case "schema.unavailable":
      return ["The request to Schema Registry failed.", "The serializer cannot write the record without a schema id."];
    default:
      return [
        "The application calls send() with a record.",
        "The serializer first turns its key and value into bytes.",
      ];
  }
}

const CACHED = "The serializer had cached the schema id, so it sent no registry request.";

function narrateRejection({ d, seq }: EventOf<"producer.failed">, { state, pastEvents }: View): NarrationText {
  // Name the compatibility level only if no later command could have changed it.
  const isCurrent = (lastOf(pastEvents, "command.given")?.seq ?? 0) < seq;
  const level = isCurrent ? `${state.registry?.compatibility} ` : "";
  const outcome = "send() fails, and the record never reaches a broker.";
  switch (d.code) {
    case "SERIALIZATION_ERROR":
      return ["The value does not match the schema, so the serializer rejects it.", outcome];
    case "INCOMPATIBLE_SCHEMA":
      return [`Schema Registry rejects the schema: it is not ${level}compatible.`, outcome];
    case "REGISTRY_UNAVAILABLE":
      return ["Schema Registry was unavailable, and the schema id was not cached.", outcome];
    default:
      return [`The producer reports ${d.code}.`, outcome];
  }
}

const ROLLED = "The active segment was older than segment.ms, so the log rolled.";
const hasRolled = ({ segment, stored }: RecordProgress) => Boolean(segment) && segment === stored?.d.base;

const MAX_QUOTED = 16;

function nameOf({ sent }: RecordProgress): string {
  const key = sent?.d.key;
  return key && key.length <= MAX_QUOTED ? `The record with key “${key}”` : "The record";
}

function explainPartitioning({ d: { how, part, n } }: EventOf<"producer.partitioned">): string {
  const formula = `(key) % ${n} is ${partitionOf(part)}`;
  return {
    murmur2: `murmur2${formula}, so the same key maps to the same partition.`,
    crc32: `CRC32${formula}. Java clients use murmur2, and may choose differently.`,
    sticky: "Without a key, the partitioner sticks to one partition to fill a batch.",
    round_robin: "Round-robin uses each partition in turn, and ignores the key.",
    explicit: "The application specified the partition, so the key is ignored.",
  }[how];
}

function narrateRequest(
  { d, recs }: EventOf<"producer.request">,
  { redirected }: RecordProgress,
  { tracked }: View,
): NarrationText {
  if (redirected?.d.to === d.to && d.attempt > 1)
    return [
      `The sender retries the batch at Broker ${d.to}, the leader.`,
      "Retries are automatic. The application notices only a delay.",
    ];
  if (d.attempt > 1)
    return [
      `The sender sends the batch to Broker ${d.to} again.`,
      lastOf(tracked, "producer.retry")?.d.code.startsWith("NOT_")
        ? "The last attempt returned an error that can be retried."
        : "Without an ack, the producer cannot know if the batch was appended.",
    ];
  const why = {
    linger: `The batch has waited ${duration(d.age_us)} (linger.ms)`,
    size: "The batch is full (batch.size)",
    flush: "The producer is flushing",
  }[d.reason];
  return [
    `The sender sends a batch of ${spelledCount(recs.length, "record")} to Broker ${d.to}.`,
    `${why}, and Broker ${d.to} leads ${partName(d.part)}.`,
  ];
}

function narrateArrival(
  progress: RecordProgress,
  partitioned: EventOf<"producer.partitioned">,
  view: View,
): NarrationText {
  const part = partName(partitioned.d.part);
  if (progress.stored?.d.twice)
    return [
      `${nameOf(progress)} is in ${part} twice.`,
      "Without idempotence, the leader cannot tell a retry from a new record.",
    ];
  const where = `${nameOf(progress)} is in ${part}, at offset ${number(progress.offset)}.`;
  if (lastOf(view.tracked, "log.deduplicated"))
    return [where, "It was sent twice and appended once, because the producer is idempotent."];
  if (progress.redirected && lastOf(view.tracked, "producer.retry"))
    return [where, `It reached the leader after a failed attempt at Broker ${progress.redirected.d.from}.`];
  if (hasRolled(progress)) return [where, ROLLED];
  const other = [...historyOf(view, progress.sent?.d.key).keys()].find((each) => each !== partitioned.d.part);
  if (other) return [where, `This key is also in ${partName(other)}, so the key’s records are no longer ordered.`];
  if (!progress.version) return [where, explainPartitioning(partitioned)];
  return [
    where,
    progress.lookup ? `Its value starts with schema id ${progress.version.id}, from Schema Registry.` : CACHED,
  ];
}
