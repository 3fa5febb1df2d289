// The story of a cluster without a script. An incident comes first; else the record that is followed; else how things stand.

import type { Event, Filter, State, Topic } from "../contract";
import { capital, count, list, SECOND, some, type Say } from "../words/format";
import { partName } from "../words/names";
import { lastOf, ofKind, type Director, type View } from "../world/view";
import { INCIDENTS, leadingIncident, tellIncident, type Telling } from "./incidents";
import { JOURNEY_KINDS, SENT_BY_HAND, tellRecord } from "./journey";
import { brokerTrouble, partitionsOf } from "./things";

/** The first record of each such stretch is followed. */
export const ROUND_US = 8 * SECOND;
/** How long the last word on something stays. A fault stays until a session can have run out. */
const STAYS_US = { record: SECOND / 2, incident: 4 * SECOND, fault: 11 * SECOND };
const LISTED: Filter[] = [{ level: "notice" }, { kinds: [...JOURNEY_KINDS] }];
const NEWS: Filter[] = [...INCIDENTS, { kinds: ["producer.redirected"] }];
/** Less lag than this comes and goes with every commit. */
const NOTABLE_LAG = 30;
export const HOLD_MS = { record: 2800, incident: 3600 };

/** Follows the records that a person sends, and now and then one of the producer `hero`. */
export function clusterDirector(hero?: string): Director {
  const byHand: Filter[] = [{ kinds: ["producer.send"], d: { value: SENT_BY_HAND } }];
  const ofHero: Filter[] = hero ? [{ kinds: ["producer.send"], d: { prod: hero } }] : [];
  return {
    recall: [{ list: NEWS, limit: 48 }, { list: byHand, limit: 1 }, ...ofHero.map((filter) => ({ list: [filter], limit: 64 }))],
    follow: (view) => followed(view)?.recs[0] ?? null,
    beats: ({ rec }) => [...NEWS, ...byHand, ...ofHero, ...(rec === null ? [] : [{ kinds: [...JOURNEY_KINDS], rec }])],
    hold(view) {
      const incident = currentIncident(view);
      if (incident) return incident.seq === view.seq ? HOLD_MS.incident : 0;
      return lastOf(view.told, ...JOURNEY_KINDS)?.seq === view.seq ? HOLD_MS.record : 0;
    },
    list: LISTED,
    steps: hero ? undefined : () => LISTED,
    speed: (view) => (currentIncident(view) ? 2 : 1),
  };
}

function followed({ recalled, t_us }: View): Event | undefined {
  const sends = ofKind(recalled, "producer.send");
  return (
    sends.findLast((send) => send.d.value === SENT_BY_HAND && t_us - send.t_us < ROUND_US) ??
    sends.find((send) => send.t_us >= t_us - (t_us % ROUND_US))
  );
}

function currentIncident({ recalled, t_us }: View): Event | undefined {
  const incident = leadingIncident(recalled);
  if (!incident || ofKind(recalled, "producer.send").some(({ d, seq }) => d.value === SENT_BY_HAND && seq > incident.seq)) return undefined;
  return t_us - incident.t_us < STAYS_US[incident.kind === "fault.injected" ? "fault" : "incident"] ? incident : undefined;
}

/** `invitation` is the second sentence while all is well. */
export function narrate(view: View, invitation: string): Telling {
  const incident = currentIncident(view);
  const telling = incident && tellIncident(incident, view.state);
  if (telling) return telling;
  const last = lastOf(view.told, ...JOURNEY_KINDS);
  const isOver = lastOf(view.told, "producer.acked", "producer.failed") && last && view.t_us - last.t_us > STAYS_US.record;
  const say = !isOver && tellRecord(view.told, view.state);
  return say ? { say, ink: `rec:${view.rec}` } : { say: trouble(view.state) ?? overview(view.state, invitation), ink: null };
}

function trouble(state: State): Say | null {
  const logs = partitionsOf(state);
  const names = (some: typeof logs) => (some.length > 3 ? count(some.length, "partition") : list(some.map(({ part }) => partName(part))));
  const offline = logs.filter(({ partition }) => partition.leader === null);
  if (offline.length > 0) return [`Nobody leads ${names(offline)}.`, "Writes and reads wait until a replica with every record returns."];
  const short = logs.filter(({ partition, topic }) => partition.isr.length < Math.min(topic.min_isr, topic.rf));
  if (short.length > 0)
    return [`Too few replicas of ${names(short)} are in sync.`, "Writes with acks=all are rejected until a follower catches up."];
  if (state.controller.active === null) return ["No controller is active.", "Leaders go on with their work, but none can be replaced."];
  const ill = state.brokers.find((broker) => broker.faults.length > 0);
  if (!ill) return null;
  return [
    `Broker ${ill.id} is still ${ill.is_running ? brokerTrouble(ill) : "down"}.`,
    ill.is_fenced ? "The others do its work. Pick it to bring it back." : "The controller has not fenced it. Pick it to mend it.",
  ];
}

function overview(state: State, invitation: string): Say {
  const [empty, crowded] = [state.groups.find(({ members }) => members.length === 0), state.groups.find(({ idle }) => idle > 0)];
  if (state.topics.length === 0) return ["No topics yet.", "Add one, and the brokers have something to keep."];
  if (state.producers.length === 0) return ["No producers yet.", "Add one, and records begin to flow."];
  if (empty) return ["No consumers yet.", `Add one to ${empty.id}.`];
  const late = state.groups.find(({ lag }) => lag !== null && lag >= NOTABLE_LAG);
  if (late?.lag)
    return [
      `${capital(late.id)} is ${count(late.lag, "record")} behind.`,
      "Lag grows while records come faster than the group commits them.",
    ];
  if (crowded)
    return [
      `${capital(crowded.id)} has ${some(crowded.idle, "idle consumer")}.`,
      "Within a group a partition has one reader, and none is left over.",
    ];
  const compacted = state.topics.find(({ config }) => config["cleanup.policy"] === "compact");
  if (compacted) return compaction(compacted, state);
  const hot = state.producers.map(({ keys }) => keys).find((keys) => keys.dist === "hot");
  if (hot && (hot.salts ?? 1) <= 1)
    return [`The key ${hot.key} is hot.`, "All its records go to one partition, and so to one consumer of a group."];
  return [`Records flow into ${some(partitionsOf(state).length, "partition")} on ${some(state.brokers.length, "broker")}.`, invitation];
}

function compaction({ id, partitions }: Topic, { producers }: State): Say {
  if (producers.some(({ topic, keys }) => topic === id && keys.dist === "none"))
    return [`Topic ${id} rejects records without a key.`, "It is compacted, and compaction goes by key."];
  const removed = partitions.reduce((sum, { start, leo, records }) => sum + leo - start - records, 0);
  return removed > 0
    ? [`Compaction has removed ${count(removed, "record")} from ${id}.`, "The newest record of each key stays, at its offset."]
    : [`Compaction has removed nothing from ${id} yet.`, "A key must repeat, and its segment must be closed: see segment.ms."];
}
