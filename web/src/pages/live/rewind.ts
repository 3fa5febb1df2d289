// Reconstructs the brokers, replicas, leaders and ISRs of an earlier time, by undoing the events since then.

import type { TimelineEvent } from "../../console/api/schema";
import type { HiddenPart } from "../../cluster/layout";
import { printable } from "../../console/printable";
import type { Broker, Id, Partition, Replica, State } from "../../contract";

/** What events do not record. A rewound state has placeholders for it, which must not be shown. */
export const NOT_RECORDED: HiddenPart[] = ["records", "hw", "leo", "controlRoles"];

/**
 * Returns the state before `events`, which are in order of time. Undoing an event that `state` does not reflect yet is
 * harmless, so `state` may be older than the last event. Deleted topics and removed brokers are not restored.
 */
export function rewind(state: State, events: TimelineEvent[]): State {
  const bySubject = new Map<string, TimelineEvent[]>();
  for (const event of events) {
    if (!bySubject.has(event.on)) bySubject.set(event.on, []);
    bySubject.get(event.on)?.push(event);
  }
  const first = (id: string, ...kinds: string[]) => bySubject.get(id)?.find(({ kind }) => kinds.includes(kind));
  const existing = state.topics.filter(({ id }) => !first(`topic:${id}`, "topic.created"));
  const topics = existing.map((topic) => {
    const count = Number(first(`topic:${topic.id}`, "topic.resized")?.d.old ?? Infinity);
    const partitions = topic.partitions
      .slice(0, count)
      .map((it) => rewindPartition(it, bySubject.get(`part:${topic.id}/${it.id}`) ?? []));
    const rf = partitions[0] ? partitions[0].replicas.length - partitions[0].adding.length : topic.rf;
    return { ...topic, rf, partitions };
  });
  const online = topics.flatMap(({ partitions }) => partitions).filter(({ leader }) => leader !== null);
  const wasFenced = ({ id, is_fenced }: Broker) => {
    const next = first(`broker:${id}`, "broker.fenced", "broker.unfenced", "broker.started");
    // A broker can restart without having been fenced. In that case, it was still in sync.
    if (next?.kind === "broker.started") return !online.some(({ isr }) => isr.includes(id));
    return next ? next.kind === "broker.unfenced" : is_fenced;
  };
  // A stopped process is not always recorded, so only fencing is shown.
  const brokers = state.brokers.map((broker) => ({ ...broker, is_running: true, is_fenced: wasFenced(broker) }));
  return { ...state, brokers, topics, producers: [], groups: [], metrics: [] };
}

/** Returns the members that each group in `state` had before `events`. What they consumed then is unknown. */
export function rewindMembers({ groups }: State, events: TimelineEvent[]): Map<Id, Set<string>> {
  const members = new Map<Id, Set<string>>();
  for (const group of groups.filter(({ state }) => state !== "Unknown")) {
    const ofOtherTopics = members.get(`group:${group.id}`) ?? [];
    members.set(`group:${group.id}`, new Set([...ofOtherTopics, ...group.members.map(({ id }) => id)]));
  }
  for (const { kind, on, d } of events.toReversed()) {
    const group = members.get(printable(on));
    if (kind === "member.joined") group?.delete(printable(String(d.member)));
    else if (["member.left", "member.expired", "member.fenced"].includes(kind)) group?.add(printable(String(d.member)));
  }
  return members;
}

function rewindPartition(partition: Partition, events: TimelineEvent[]): Partition {
  let { leader, adding, removing } = partition;
  let replicas = partition.replicas.map(({ id }) => id);
  const isr = new Set(partition.isr);
  for (const { kind, d } of events.toReversed()) {
    // Without an epoch, `part.offline` reports the failure of one replica instead of a change of leader.
    if (kind === "leader.elected" || (kind === "part.offline" && "epoch" in d)) leader = brokerIds(d.from)[0] ?? null;
    else if (kind === "isr.shrunk") isr.add(Number(d.broker));
    else if (kind === "isr.expanded") isr.delete(Number(d.broker));
    else if (kind === "reassignment.started" || kind === "reassignment.finished") {
      replicas = brokerIds(d.from);
      adding = [];
      removing = kind === "reassignment.finished" ? replicas.filter((id) => !brokerIds(d.to).includes(id)) : [];
    }
  }
  const placeholders = { epoch: 0, elr: [], start: 0, hw: 0, lso: 0, leo: 0, records: 0, rate: null };
  return { ...partition, ...placeholders, leader, adding, removing, isr: [...isr], replicas: replicas.map(replicaOn) };
}

/** Reads a field such as `2` or `"1,2"`. */
const brokerIds = (field: unknown) =>
  String(field)
    .split(",")
    .filter((id) => /^\d+$/.test(id))
    .map(Number);

function replicaOn(id: number): Replica {
  return { id, start: 0, leo: null, caught_up_us: null, damage: null, segments: [], tail: [] };
}
