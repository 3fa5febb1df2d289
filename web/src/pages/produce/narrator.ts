// The story of the record that was sent last.

import { INCIDENTS, leadingIncident, tellIncident } from "../../cluster/incidents";
import { tellRecord } from "../../cluster/journey";
import type { EventOf } from "../../contract";
import { duration, number, some, type Say } from "../../words/format";
import { partName } from "../../words/names";
import { lastOf, ofKind, type Director, type View } from "../../world/view";
import { tripOf, type Trip } from "./trip";

const WAY = [
  "producer.batched",
  "producer.request",
  "log.appended",
  "log.deduplicated",
  "hw.advanced",
  "producer.retry",
  "producer.acked",
  "producer.failed",
] as const;
/** Whatever `linger.ms` is, its ring drains in about this much real time. */
const LINGER_SHOWN_MS = 1200;
export const HOLD_MS = 2000;

export const DIRECTOR: Director = {
  recall: [{ list: INCIDENTS, limit: 12 }],
  follow: ({ state }) => state.ledger.sent || null,
  beats: ({ rec }) => [...INCIDENTS, { kinds: ["producer.acked"] }, ...(rec === null ? [] : [{ kinds: [...WAY], rec }])],
  // A producer may try many times while a leader is missing. The first tries tell it all.
  hold({ told, event, recalled }) {
    if (event.kind.startsWith("producer.re") && ofKind(told, "producer.retry").length > 1) return 0;
    return [told.at(-1), leadingIncident(recalled)].some((news) => news?.seq === event.seq) ? HOLD_MS : 0;
  },
  // Nothing happens between two sends, so the clock rests.
  pausesAt: ({ event, state }) =>
    event.kind === "producer.acked" &&
    state.producers.every(({ batches }) => batches.length === 0) &&
    state.brokers.every(({ faults }) => faults.length === 0),
  speed({
    state: {
      producers: [producer],
    },
    t_us,
  }) {
    const linger_ms = Number(producer?.config["linger.ms"]);
    const isLingering = producer?.batches.some(({ sent_us, opened_us }) => sent_us === null && t_us - opened_us < linger_ms * 1000);
    return isLingering ? linger_ms / LINGER_SHOWN_MS : 1;
  },
};

export function tell(view: View): Say {
  const [trip, last, incident] = [tripOf(view), lastOf(view.told, ...WAY), leadingIncident(view.recalled)];
  const news =
    incident && incident.on !== `prod:${trip.sent?.d.prod}` && incident.seq > (last?.seq ?? 0) && tellIncident(incident, view.state);
  if (news) return news.say;
  if (!trip.sent) return ["The key decides where a record goes.", "Type one below, and send it."];
  if (!last || !trip.partitioned)
    return ["The record is turned into bytes.", "The producer first asks a broker which partitions there are."];
  if (trip.acked && trip.offset !== null) return ofArrival(trip, trip.partitioned, view);
  switch (last.kind) {
    case "producer.batched":
      return [`${nameOf(trip)} goes to ${partName(last.d.part)}, and waits in a batch.`, reason(trip.partitioned)];
    case "producer.request":
      return ofDeparture(last);
    case "log.deduplicated":
      return [
        `Broker ${last.d.broker} knows this batch by its sequence number.`,
        "It answers again, and does not store the record a second time.",
      ];
    case "hw.advanced":
      return ["The followers have fetched it, so the high watermark moves.", "Consumers may read it now, and the leader sends its answer."];
    default:
      return tellRecord(view.told, view.state) ?? [`${last.text}.`, ""];
  }
}

const MAX_QUOTED = 20;

function nameOf({ sent }: Trip): string {
  const key = sent?.d.key;
  return key && key.length <= MAX_QUOTED ? `“${key}”` : "The record";
}

function reason({ d: { how, part, n } }: EventOf<"producer.partitioned">): string {
  const remainder = `divided by ${n}, leaves ${partName(part).slice(1)}`;
  return {
    murmur2: `Its hash, ${remainder}. The same key always goes there.`,
    crc32: `Its CRC32, ${remainder}. Java clients may choose otherwise.`,
    sticky: "Without a key, the producer sticks to a partition to fill its batch.",
    round_robin: "Round-robin takes the partitions in turn, whatever the key.",
    explicit: "The program named the partition, so the key has no say.",
  }[how];
}

function ofDeparture({ d, recs }: EventOf<"producer.request">): Say {
  if (d.attempt > 1)
    return [`The batch goes to Broker ${d.to} once more.`, "Without a “written”, the producer cannot know whether it was stored."];
  const why = { linger: `It has waited ${duration(d.age_us)} for more`, size: "It is full", flush: "The producer flushes" }[d.reason];
  return [`A batch of ${some(recs.length, "record")} leaves for Broker ${d.to}.`, `${why}, and Broker ${d.to} leads ${partName(d.part)}.`];
}

function ofArrival(trip: Trip, partitioned: EventOf<"producer.partitioned">, { told }: View): Say {
  const part = partName(partitioned.d.part);
  if (trip.stored?.d.twice)
    return [`${nameOf(trip)} is in ${part} twice.`, "Without idempotence, the leader cannot tell a retry from a new record."];
  return [
    `${nameOf(trip)} is in ${part}, at offset ${number(trip.offset)}.`,
    lastOf(told, "log.deduplicated") ? "It was sent twice and stored once, because the producer is idempotent." : reason(partitioned),
  ];
}
