// Lookups in the cluster's timeline, which the console's pages and Topology share.

import type { Id } from "../../contract";
import type { Incident, TimelineEvent } from "../api/schema";

export const EVENTS_POLL_MS = 5000;
/** Events that are further apart than this belong to different phases of an incident. */
const PHASE_GAP_MS = 1000;
export const HOUR_MS = 3_600_000;
/** The periods that end now, by their name in the URL. */
export const PERIODS = [
  { value: "1h", label: "hour", length_ms: HOUR_MS },
  { value: "24h", label: "24 hours", length_ms: 24 * HOUR_MS },
  { value: "7d", label: "7 days", length_ms: 7 * 24 * HOUR_MS },
] as const;

export const CATEGORIES: Record<Incident["category"], string> = {
  node: "Nodes",
  partition: "Partitions",
  group: "Groups",
  change: "Admin changes",
};

/** Returns the topic in the id of a topic, partition or replica. */
export const topicOf = (id: Id) => /^(?:topic|part|rep):([^/]+)/.exec(id)?.[1];

/** Whether a topic belongs to the infrastructure by convention, as `__consumer_offsets` and `_schemas` do. */
export const isInternal = (topic = "") => topic.startsWith("_");

/** Returns the event `id`, followed by its cause, that event's cause, and so on. */
export function causeChain(events: TimelineEvent[], id: string | null): TimelineEvent[] {
  const chain: TimelineEvent[] = [];
  let next = events.find((event) => event.id === id);
  while (next && !chain.includes(next)) {
    chain.push(next);
    const { cause } = next;
    next = events.find((event) => event.id === cause?.id);
  }
  return chain;
}

/**
 * Returns the time that best shows an incident: the end of the first phase that changes the drawing, or else of its
 * first phase. By the end of the whole incident, the cluster has usually recovered.
 */
export function momentOf({ events, started_at_ms }: Incident): number {
  const change = events.find(({ kind }) => /^(broker\.fenced|leader\.|part\.offline|isr\.|reassignment\.)/.test(kind));
  let moment_ms = change?.time_ms ?? started_at_ms;
  for (const { time_ms } of events) if (time_ms > moment_ms && time_ms - moment_ms <= PHASE_GAP_MS) moment_ms = time_ms;
  return moment_ms;
}

/** Returns the topic, partition or replica to draw for an incident that affects only one topic. */
export function subjectOf({ events }: Incident): Id | undefined {
  const topics = new Set(events.flatMap(({ on }) => topicOf(on) ?? []).filter((topic) => !isInternal(topic)));
  return topics.size === 1 ? events.find(({ on }) => topics.has(topicOf(on) ?? ""))?.on : undefined;
}
