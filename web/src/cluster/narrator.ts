// Narration for a cluster without scenario steps. In order of priority: an incident, the tracked record, the cluster's
// status.

import type { Event, Filter, State, Topic } from "../contract";
import { capitalize, count, list, SECOND, spelledCount, type NarrationText } from "../text/format";
import { partName } from "../text/names";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../simulation/view";
import { INCIDENTS, leadingIncident, narrateIncident, type Narration } from "./incidents";
import { JOURNEY_KINDS, MANUAL_SEND_VALUE, narrateRecord } from "./journey";
import { brokerProblem, partitionsOf } from "./entities";

/** In each interval of this length, the narration tracks the first record that `trackedProducer` sends. */
export const ROUND_US = 8 * SECOND;
/**
 * How long each kind of narration is shown, in simulated time. A fault's narration lasts longer than a session timeout.
 */
const DISPLAY_US = { record: SECOND / 2, incident: 4 * SECOND, fault: 11 * SECOND };
const LISTED: Filter[] = [{ level: "notice" }, { kinds: [...JOURNEY_KINDS] }];
const NOTABLE_EVENTS: Filter[] = [...INCIDENTS, { kinds: ["producer.redirected"] }];
/** Lag below this value is normal between commits. */
const NOTABLE_LAG = 30;
export const HOLD_MS = { record: 2800, incident: 3600 };

/** Tracks manually sent records and, periodically, a record from `trackedProducer`. */
export function clusterPlayback(trackedProducer?: string): PlaybackConfig {
  const manualSends: Filter[] = [{ kinds: ["producer.send"], d: { value: MANUAL_SEND_VALUE } }];
  const trackedSends: Filter[] = trackedProducer ? [{ kinds: ["producer.send"], d: { prod: trackedProducer } }] : [];
  return {
    historyQueries: [
      { list: NOTABLE_EVENTS, limit: 48 },
      { list: manualSends, limit: 1 },
      ...trackedSends.map((filter) => ({ list: [filter], limit: 64 })),
    ],
    follow: (view) => followed(view)?.recs[0] ?? null,
    narrationSteps: ({ rec }) => [
      ...NOTABLE_EVENTS,
      ...manualSends,
      ...trackedSends,
      ...(rec === null ? [] : [{ kinds: [...JOURNEY_KINDS], rec }]),
    ],
    hold(view) {
      const incident = currentIncident(view);
      if (incident) return incident.seq === view.seq ? HOLD_MS.incident : 0;
      return lastOf(view.tracked, ...JOURNEY_KINDS)?.seq === view.seq ? HOLD_MS.record : 0;
    },
    list: LISTED,
    manualSteps: trackedProducer ? undefined : () => LISTED,
    speed: (view) => (currentIncident(view) ? 2 : 1),
  };
}

function followed({ pastEvents, t_us }: View): Event | undefined {
  const sends = ofKind(pastEvents, "producer.send");
  return (
    sends.findLast((send) => send.d.value === MANUAL_SEND_VALUE && t_us - send.t_us < ROUND_US) ??
    sends.find((send) => send.t_us >= t_us - (t_us % ROUND_US))
  );
}

function currentIncident({ pastEvents, t_us }: View): Event | undefined {
  const incident = leadingIncident(pastEvents);
  if (
    !incident ||
    ofKind(pastEvents, "producer.send").some(({ d, seq }) => d.value === MANUAL_SEND_VALUE && seq > incident.seq)
  )
    return undefined;
  return t_us - incident.t_us < DISPLAY_US[incident.kind === "fault.injected" ? "fault" : "incident"]
    ? incident
    : undefined;
}

/** Narrates the cluster. `invitation` is used as the second sentence while the cluster is healthy. */
export function narrateCluster(view: View, invitation: string): Narration {
  const incident = currentIncident(view);
  const narration = incident && narrateIncident(incident, view.state);
  if (narration) return narration;
  const last = lastOf(view.tracked, ...JOURNEY_KINDS);
  const isOver =
    lastOf(view.tracked, "producer.acked", "producer.failed") && last && view.t_us - last.t_us > DISPLAY_US.record;
  const text = !isOver && narrateRecord(view.tracked, view.state);
  return text
    ? { text, highlight: `rec:${view.rec}` }
    : { text: narrateProblem(view.state) ?? narrateOverview(view.state, invitation), highlight: null };
}

function narrateProblem(state: State): NarrationText | null {
  const logs = partitionsOf(state);
  const names = (some: typeof logs) =>
    some.length > 3 ? count(some.length, "partition") : list(some.map(({ part }) => partName(part)));
  const offline = logs.filter(({ partition }) => partition.leader === null);
  if (offline.length > 0)
    return [`Nobody leads ${names(offline)}.`, "Writes and reads wait until a replica with every record returns."];
  const short = logs.filter(({ partition, topic }) => partition.isr.length < Math.min(topic.min_isr, topic.rf));
  if (short.length > 0)
    return [
      `Too few replicas of ${names(short)} are in sync.`,
      "Writes with acks=all are rejected until a follower catches up.",
    ];
  if (state.controller.active === null)
    return ["No controller is active.", "Leaders go on with their work, but none can be replaced."];
  const faulty = state.brokers.find((broker) => broker.faults.length > 0);
  if (!faulty) return null;
  return [
    `Broker ${faulty.id} is still ${faulty.is_running ? brokerProblem(faulty) : "down"}.`,
    faulty.is_fenced
      ? "The others do its work. Pick it to bring it back."
      : "The controller has not fenced it. Pick it to mend it.",
  ];
}

function narrateOverview(state: State, invitation: string): NarrationText {
  const [empty, crowded] = [
    state.groups.find(({ members }) => members.length === 0),
    state.groups.find(({ idle }) => idle > 0),
  ];
  if (state.topics.length === 0) return ["No topics yet.", "Add one, and the brokers have something to keep."];
  if (state.producers.length === 0) return ["No producers yet.", "Add one, and records begin to flow."];
  if (empty) return ["No consumers yet.", `Add one to ${empty.id}.`];
  const late = state.groups.find(({ lag }) => lag !== null && lag >= NOTABLE_LAG);
  if (late?.lag)
    return [
      `${capitalize(late.id)} is ${count(late.lag, "record")} behind.`,
      "Lag grows while records come faster than the group commits them.",
    ];
  if (crowded)
    return [
      `${capitalize(crowded.id)} has ${spelledCount(crowded.idle, "idle consumer")}.`,
      "Within a group a partition has one reader, and none is left over.",
    ];
  const compacted = state.topics.find(({ config }) => config["cleanup.policy"] === "compact");
  if (compacted) return narrateCompaction(compacted, state);
  const hot = state.producers.map(({ keys }) => keys).find((keys) => keys.dist === "hot");
  if (hot && (hot.salts ?? 1) <= 1)
    return [`The key ${hot.key} is hot.`, "All its records go to one partition, and so to one consumer of a group."];
  return [
    `Records flow into ${spelledCount(partitionsOf(state).length, "partition")} on ${spelledCount(state.brokers.length, "broker")}.`,
    invitation,
  ];
}

function narrateCompaction({ id, partitions }: Topic, { producers }: State): NarrationText {
  if (producers.some(({ topic, keys }) => topic === id && keys.dist === "none"))
    return [`Topic ${id} rejects records without a key.`, "It is compacted, and compaction goes by key."];
  const removed = partitions.reduce((sum, { start, leo, records }) => sum + leo - start - records, 0);
  return removed > 0
    ? [
        `Compaction has removed ${count(removed, "record")} from ${id}.`,
        "The newest record of each key stays, at its offset.",
      ]
    : [
        `Compaction has removed nothing from ${id} yet.`,
        "A key must repeat, and its segment must be closed: see segment.ms.",
      ];
}
