// The story of the record that was sent last.

import { INCIDENTS, leadingIncident, tellIncident } from "../../cluster/incidents";
import { isMisdirected, tellRecord } from "../../cluster/journey";
import type { EventOf } from "../../contract";
import { duration, number, some, type Say } from "../../words/format";
import { partName } from "../../words/names";
import { lastOf, ofKind, type Director, type View } from "../../world/view";
import { historyOf, SENDS_AND_APPENDS } from "./key-history";
import { tripOf, type Trip } from "./trip";

const WAY = [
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
/** Whatever `linger.ms` is, its ring drains in about this much real time. */
const LINGER_SHOWN_MS = 1200;
export const HOLD_MS = 2000;

export const DIRECTOR: Director = {
  recall: [{ list: INCIDENTS, limit: 12 }, SENDS_AND_APPENDS],
  follow: ({ state }) => state.ledger.sent || null,
  beats: ({ rec }) => [...INCIDENTS, { kinds: ["producer.acked"] }, ...(rec === null ? [] : [{ kinds: [...WAY], rec }])],
  // A producer may try many times while a leader is missing. The first tries tell it all.
  hold({ told, event, recalled }) {
    if (["producer.request", "producer.retry"].includes(event.kind) && ofKind(told, "producer.retry").length > 1) return 0;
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
  const plain = tellRecord(view.told, view.state) ?? [`${last.text}.`, ""];
  switch (last.kind) {
    case "producer.batched":
      return [`${nameOf(trip)} goes to ${partName(last.d.part)}, and waits in a batch.`, reason(trip.partitioned)];
    case "producer.request":
      return isMisdirected(last, view.state) ? plain : ofDeparture(last, trip);
    case "log.appended":
      return hasRolled(trip) ? [plain[0], ROLLED] : plain;
    case "log.copied":
      return [`Broker ${last.d.broker} fetches it from the leader.`, "Followers pull. Their next fetch tells the leader how far they are."];
    case "log.deduplicated":
      return [
        `Broker ${last.d.broker} knows this batch by its sequence number.`,
        "It answers again, and does not store the record a second time.",
      ];
    case "hw.advanced":
      return ["The followers have fetched it, so the high watermark moves.", "Consumers may read it now, and the leader sends its answer."];
    default:
      return plain;
  }
}

const ROLLED = "The active segment was older than segment.ms, so a new one begins.";
const hasRolled = ({ segment, stored }: Trip) => Boolean(segment) && segment === stored?.d.base;

const MAX_QUOTED = 20;

function nameOf({ sent }: Trip): string {
  const key = sent?.d.key;
  return key && key.length <= MAX_QUOTED ? `“${key}”` : "The record";
}

function reason({ d: { how, part, n } }: EventOf<"producer.partitioned">): string {
  const remainder = `divided by ${n}, leaves ${partName(part).slice(1)}`;
  return {
    murmur2: `Its hash, ${remainder}. The same key gives the same hash.`,
    crc32: `Its CRC32, ${remainder}. Java clients may choose otherwise.`,
    sticky: "Without a key, the producer sticks to a partition to fill its batch.",
    round_robin: "Round-robin takes the partitions in turn, whatever the key.",
    explicit: "The program named the partition, so the key has no say.",
  }[how];
}

function ofDeparture({ d, recs }: EventOf<"producer.request">, { redirected }: Trip): Say {
  if (redirected?.d.to === d.to && d.attempt > 1)
    return [`The batch goes to Broker ${d.to}, the leader.`, "The producer retries by itself: its program notices only the delay."];
  if (d.attempt > 1)
    return [`The batch goes to Broker ${d.to} once more.`, "Without a “written”, the producer cannot know whether it was stored."];
  const why = { linger: `It has waited ${duration(d.age_us)} for more`, size: "It is full", flush: "The producer flushes" }[d.reason];
  return [`A batch of ${some(recs.length, "record")} leaves for Broker ${d.to}.`, `${why}, and Broker ${d.to} leads ${partName(d.part)}.`];
}

function ofArrival(trip: Trip, partitioned: EventOf<"producer.partitioned">, view: View): Say {
  const part = partName(partitioned.d.part);
  if (trip.stored?.d.twice)
    return [`${nameOf(trip)} is in ${part} twice.`, "Without idempotence, the leader cannot tell a retry from a new record."];
  const where = `${nameOf(trip)} is in ${part}, at offset ${number(trip.offset)}.`;
  if (lastOf(view.told, "log.deduplicated")) return [where, "It was sent twice and stored once, because the producer is idempotent."];
  if (trip.redirected && lastOf(view.told, "producer.retry"))
    return [where, `It reached the leader after a try at Broker ${trip.redirected.d.from}.`];
  if (hasRolled(trip)) return [where, ROLLED];
  const other = [...historyOf(view, trip.sent?.d.key).keys()].find((each) => each !== partitioned.d.part);
  return [where, other ? `This key is in ${partName(other)} too, so its records have no common order.` : reason(partitioned)];
}
