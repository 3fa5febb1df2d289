// Tracks one record from `send()` to its consumers.

import type { Event, EventOf, Rec, State } from "../contract";
import { capitalize, duration, list, number, spellOut, type NarrationText } from "../text/format";
import { partName } from "../text/names";
import { lastOf, ofKind } from "../simulation/view";
import { findPartition } from "./entities";

/** The event kinds that update a tracked record's narration. */
export const JOURNEY_KINDS = [
  "producer.request",
  "log.appended",
  "log.copied",
  "producer.acked",
  "producer.retry",
  "producer.redirected",
  "producer.failed",
  "consumer.polled",
] as const;

/** The value of a record that the user sends manually. The narration recognizes such records by this value. */
export const MANUAL_SEND_VALUE = "sent by hand";

export type Journey = ReturnType<typeof journeyOf>;

export function journeyOf(rec: Rec, events: Event[]) {
  const tracked = events.filter(({ recs }) => recs.includes(rec));
  const sent = lastOf(tracked, "producer.send");
  return {
    rec,
    name: sent?.d.key || `record ${number(rec)}`,
    sent,
    request: lastOf(tracked, "producer.request"),
    redirected: lastOf(tracked, "producer.redirected"),
    /** The last request failed and the retry has not been sent yet. */
    isAwaitingRetry:
      lastOf(tracked, "producer.request", "producer.retry", "producer.failed")?.kind === "producer.retry",
    stored: lastOf(tracked, "log.appended"),
    holders: new Set(ofKind(tracked, "log.appended", "log.copied").map(({ d }) => d.broker)),
    acked: lastOf(tracked, "producer.acked"),
    failed: lastOf(tracked, "producer.failed"),
    reads: ofKind(tracked, "consumer.polled"),
  };
}

/** Narrates a record, given its events so far. Returns `null` while the record is still in the producer's buffer. */
export function narrateRecord(tracked: Event[], state: State): NarrationText | null {
  const [rec, last] = [tracked[0]?.recs[0], lastOf(tracked, ...JOURNEY_KINDS)];
  if (rec === undefined || !last) return null;
  const journey = journeyOf(rec, tracked);
  const key = journey.sent?.d.key;
  const name =
    key && /^order-\d+$/.test(key)
      ? key.replace("-", " ")
      : key
        ? `the record “${key.replace(/^(.{24}).+/su, "$1…")}”`
        : journey.name;
  switch (last.kind) {
    case "producer.request": {
      const part = partName(last.d.part);
      if (isMisdirected(last, state))
        return [
          `${last.d.prod} sends ${name} to Broker ${last.d.to}.`,
          `It takes that broker for the leader of ${part}, and is wrong.`,
        ];
      const isHashed = lastOf(tracked, "producer.partitioned")?.d.hash != null;
      return [
        `${last.d.prod} sends ${name} to Broker ${last.d.to}${last.d.attempt > 1 ? ", in another try" : ""}.`,
        `${isHashed ? "Its key belongs to" : "The producer chose"} ${part}, and only the leader of ${part} takes writes.`,
      ];
    }
    case "log.appended":
      return [
        `Broker ${last.d.broker} stores ${name} at offset ${number(last.d.base + last.recs.indexOf(rec))}.`,
        pendingReplicas(journey, state).length > 0
          ? "Nobody may read it until the in-sync followers have copied it."
          : "No follower is in sync, so this copy is the only one.",
      ];
    case "log.copied":
      return narrateReplication(capitalize(name), journey, state);
    case "producer.acked":
      if (last.d.base_offset === null)
        return [`${last.d.prod} does not wait for an answer.`, `With acks=0 it never learns whether ${name} arrived.`];
      return [
        `Its producer has heard “written”, after ${duration(last.t_us - (journey.sent?.t_us ?? 0))}.`,
        journey.holders.size > 1
          ? `${capitalize(name)} is on ${spellOut(journey.holders.size)} brokers, and outlives any one of them.`
          : `Only one broker has ${name}. It can still be lost.`,
      ];
    case "producer.redirected":
      return narrateRedirect(last);
    case "producer.retry":
      if (last.d.code === "NOT_LEADER_OR_FOLLOWER" && journey.request)
        return [
          `Broker ${journey.request.d.to} answers ${last.d.code}.`,
          `Only the leader of ${partName(last.d.part)} takes writes, so ${last.d.prod} must find it.`,
        ];
      return [`${last.d.prod} must send ${name} again.`, `The last try ended with ${last.d.code}.`];
    case "producer.failed":
      return [`${last.d.prod} gives up on ${name}.`, `Its program hears ${last.d.code}: nothing was promised.`];
    case "consumer.polled": {
      const topic = findPartition(state, last.d.part)?.topic.id;
      const next = state.groups.find(
        (group) =>
          group.topic === topic && group.members.length > 0 && !journey.reads.some(({ d }) => d.group === group.id),
      );
      return [
        `${last.d.member} of ${last.d.group} reads ${name}.`,
        next
          ? `The log keeps the record: ${next.id} will read the same one.`
          : "Reading removes nothing. Each group keeps its own place in the log.",
      ];
    }
  }
}

export const isMisdirected = ({ d }: EventOf<"producer.request">, state: State) =>
  findPartition(state, d.part)?.partition.leader !== d.to;

export const narrateRedirect = ({ d }: EventOf<"producer.redirected">): NarrationText => [
  `${d.prod} learns that Broker ${d.to} leads ${partName(d.part)}.`,
  `With fresh metadata it sends there, and no longer to Broker ${d.from}.`,
];

/** Returns the in-sync replicas that do not have the record yet. */
function pendingReplicas({ stored, holders }: Journey, state: State): number[] {
  return findPartition(state, stored?.d.part)?.partition.isr.filter((id) => !holders.has(id)) ?? [];
}

function narrateReplication(name: string, journey: Journey, state: State): NarrationText {
  const [has, all] = [
    journey.holders.size,
    findPartition(state, journey.stored?.d.part)?.partition.replicas.length ?? 0,
  ];
  const where = `${name} is on ${has < all ? `${spellOut(has)} of ${spellOut(all)}` : all === 2 ? "both" : `all ${spellOut(all)}`} brokers.`;
  const lacking = pendingReplicas(journey, state).map(String);
  if (lacking.length === 0) return [where, "Every in-sync replica has it, so the high watermark can pass it."];
  const who = lacking.length > 1 ? `Brokers ${list(lacking)} have` : `Broker ${lacking[0]} has`;
  return [
    where,
    `${journey.request?.d.acks === "all" ? "Its producer hears “written”" : "Consumers may read it"} once ${who} copied it too.`,
  ];
}
