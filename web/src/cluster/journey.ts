// Tracks one record from `send()` to its consumers.

import type { Event, EventOf, Rec, State } from "../contract";
import { capitalize, duration, number, spellOut, type NarrationText } from "../text/format";
import { lastOf, ofKind } from "../simulation/view";
import { brokerNames } from "../text/names";
import { findPartition, isUnderMinIsr } from "./entities";
import { partTitle, titleOf } from "./titles";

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

export type Journey = ReturnType<typeof journeyOf>;

export function journeyOf(rec: Rec, events: Event[]) {
  const tracked = events.filter(({ recs }) => recs.includes(rec));
  const [sent, stored] = [lastOf(tracked, "producer.send"), lastOf(tracked, "log.appended")];
  // A retry can append the record again. Consider only the latest append and its replication.
  const copies = ofKind(tracked, "log.appended", "log.copied").filter(({ seq }) => seq >= (stored?.seq ?? 0));
  return {
    rec,
    name: sent?.d.key || `record ${number(rec)}`,
    sent,
    request: lastOf(tracked, "producer.request"),
    redirected: lastOf(tracked, "producer.redirected"),
    /** The last request failed and the retry has not been sent yet. */
    isAwaitingRetry:
      lastOf(tracked, "producer.request", "producer.retry", "producer.failed")?.kind === "producer.retry",
    stored,
    holders: new Set(copies.map(({ d }) => d.broker)),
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
  const name = key ? `record ${key.replace(/^(.{24}).+/su, "$1…")}` : journey.name;
  const producer = titleOf(state, journey.sent?.node ?? last.node);
  switch (last.kind) {
    case "producer.request":
      return [
        `${producer} ${last.d.attempt > 1 ? "resends" : "sends"} ${name} to Broker ${last.d.to}.`,
        explainRequest(last, lastOf(tracked, "producer.partitioned")?.d.hash != null, state),
      ];
    case "log.appended":
      return [
        `Broker ${last.d.broker} appends ${name} at offset ${number(last.d.base + last.recs.indexOf(rec))}.`,
        pendingReplicas(journey, state).length > 0
          ? "Consumers cannot read it until the in-sync followers replicate it."
          : "No follower is in the ISR, so only the leader has the record.",
      ];
    case "log.copied":
      return narrateReplication(capitalize(name), journey, state);
    case "producer.acked": {
      if (last.d.base_offset === null)
        return [`${producer} does not wait for an ack.`, `With acks=0, it cannot know whether ${name} arrived.`];
      const { size } = journey.holders;
      return [
        `${producer} receives the ack after ${duration(last.t_us - (journey.sent?.t_us ?? 0))}.`,
        size > 1
          ? `${capitalize(name)} is on ${spellOut(size)} replicas.`
          : `Only one replica has ${name}, so a single failure can lose it.`,
      ];
    }
    case "producer.redirected":
      return narrateRedirect(last, state);
    case "producer.retry":
      if (last.d.code === "NOT_LEADER_OR_FOLLOWER" && journey.request)
        return [
          `Broker ${journey.request.d.to} responds with ${last.d.code}.`,
          "Only the leader accepts writes. The producer refreshes its metadata and retries.",
        ];
      return [`${producer} will retry ${name}.`, `The last attempt failed with ${last.d.code}.`];
    case "producer.failed":
      if (last.d.code === "SERIALIZATION_ERROR")
        return [
          `The serializer rejects ${name}.`,
          "Its value does not match the schema, so it never reaches a broker.",
        ];
      return [`${producer} failed to send ${name}.`, `The application receives the error ${last.d.code}.`];
    case "consumer.polled": {
      const topic = findPartition(state, last.d.part)?.topic.id;
      const other = state.groups.find(
        (group) =>
          group.topic === topic &&
          group.members.every(({ error, state }) => !error && state !== "dead") &&
          !journey.reads.some(({ d }) => d.group === group.id),
      );
      return [
        `${last.d.member} of ${last.d.group} fetches ${name}.`,
        other
          ? `The record stays in the log, so ${other.id} can read it too.`
          : "The record stays in the log. Each group commits its own offsets.",
      ];
    }
  }
}

export const isMisdirected = ({ d }: EventOf<"producer.request">, state: State) =>
  findPartition(state, d.part)?.partition.leader !== d.to;

export const isUnanswerable = ({ d }: EventOf<"producer.request">, state: State) =>
  state.brokers.some(({ id, is_running }) => id === d.to && !is_running);

function explainRequest(request: EventOf<"producer.request">, isHashed: boolean, state: State): string {
  const part = partTitle(state, request.d.part);
  if (isUnanswerable(request, state)) return "That broker is down, so the request gets no response.";
  if (isMisdirected(request, state)) return `That broker is not the leader of ${part}.`;
  return `${isHashed ? "Its key hashes to" : "The producer chose"} ${part}, and that broker is the partition’s leader.`;
}

export function narrateRedirect({ d, node }: EventOf<"producer.redirected">, state: State): NarrationText {
  const isLeader = findPartition(state, d.part)?.partition.leader === d.to;
  return [
    `${titleOf(state, node)} now sends to Broker ${d.to} for ${partTitle(state, d.part)}.`,
    isLeader
      ? `Its metadata names that broker as the leader, instead of Broker ${d.from}.`
      : "That broker is not the partition’s leader.",
  ];
}

/** Returns the in-sync replicas that do not have the record yet. */
function pendingReplicas({ stored, holders }: Journey, state: State): number[] {
  return findPartition(state, stored?.d.part)?.partition.isr.filter((id) => !holders.has(id)) ?? [];
}

function narrateReplication(name: string, journey: Journey, state: State): NarrationText {
  const log = findPartition(state, journey.stored?.d.part);
  if (!log) return [`${name} was replicated.`, ""];
  const [has, all] = [journey.holders.size, log.partition.replicas.length];
  const share = has < all ? `${spellOut(has)} of ${spellOut(all)}` : all === 2 ? "both" : `all ${spellOut(all)}`;
  const where = `${name} is on ${share} replicas.`;
  const lacking = pendingReplicas(journey, state);
  if (lacking.length > 0) {
    const who = `${brokerNames(lacking)} ${lacking.length > 1 ? "replicate" : "replicates"}`;
    return [
      where,
      `${journey.request?.d.acks === "all" ? "The leader sends the ack" : "Consumers can read it"} once ${who} it too.`,
    ];
  }
  return isUnderMinIsr(log.topic, log.partition)
    ? [where, "The ISR is below min.insync.replicas, so the high watermark waits."]
    : [where, "Every in-sync replica has the record, so the high watermark can advance."];
}
