// Narration for the Replication scene. In order of priority: a recent incident, a stalled partition, the tracked
// record, the steady state.

import { pendingReplicas, brokerOf, leaderOf, unreplicatedTail } from "../../closeups/replica-status";
import { INCIDENTS, leadingIncident, narrateIncident, makeNarration, type Narration } from "../../cluster/incidents";
import { narrateRecord } from "../../cluster/journey";
import { partitionsOf, type TopicPartition } from "../../cluster/entities";
import type { Event, EventOf } from "../../contract";
import { capitalize, duration, list, number, SECOND, spelledCount, spellOut } from "../../text/format";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../../simulation/view";
import { APPENDS, phantomsOf } from "./unsafe-reader";

/** Every `ROUND`th record is tracked. */
const ROUND = 12;
const RECORD_EVENTS = ["log.appended", "log.copied", "hw.advanced", "consumer.polled"] as const;
/**
 * How long each kind of narration stays on screen. A fault is narrated only briefly, so that the narration of its
 * consequences can follow.
 */
const DISPLAY_US = { record: SECOND / 2, fault: 2 * SECOND, incident: 5 * SECOND, phantoms: 10 * SECOND };
/** The simulation reports data loss at most this long after the election that caused it. */
const LOSS_KNOWN_US = SECOND / 2;
/** This scene has a consumer group only to show which records are readable, so its events are not narrated. */
const isGroupEvent = ({ on }: Event) => /^(group|cons):/.test(on);

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [{ list: INCIDENTS, limit: 24 }, APPENDS],
  list: [{ level: "notice" }, { kinds: [...RECORD_EVENTS] }],
  follow: ({ state }) => Math.round(state.ledger.sent / ROUND) * ROUND || null,
  // Include the previous and the next tracked record, because stepping backward or forward can reach their events.
  narrationSteps: ({ rec }) => [
    ...INCIDENTS,
    ...[-ROUND, 0, ROUND].map((by) => ({ kinds: [...RECORD_EVENTS], rec: Math.max(ROUND, (rec ?? 0) + by) })),
  ],
  hold: (view) =>
    incidentOf(view)?.seq === view.seq ? 3600 : narrate(view).highlight === `rec:${view.rec}` ? 2600 : 0,
  speed: ({ state }) => (state.brokers.some(({ is_running, is_fenced }) => !is_running && !is_fenced) ? 2 : 1),
};

export function narrate(view: View, hasUnsafeReader = false): Narration {
  const [log, incident] = [partitionsOf(view.state)[0], incidentOf(view)];
  if (!log) return makeNarration(null, "This run has no partition.", "So there is nothing to copy.");
  return (
    (hasUnsafeReader ? narratePhantoms(view, log, incident) : null) ??
    (incident && narratePartitionIncident(incident, view, log)) ??
    narrateStall(view, log) ??
    narrateTrackedRecord(view) ??
    (hasUnsafeReader ? UNSAFE_READER_NARRATION : narrateSteadyState(view, log))
  );
}

const UNSAFE_READER_NARRATION = makeNarration(
  null,
  "Imagine a reader that does not wait for copies.",
  "Stop the leader before it is copied, and see what that reader would get.",
);

/**
 * Narrates what a recent clean election would have meant for a consumer reading at the log end. An incident more than a
 * second after the election takes priority.
 */
function narratePhantoms(
  { pastEvents, t_us }: View,
  { part, partition }: TopicPartition,
  incident?: Event,
): Narration | null {
  const election = lastOf(pastEvents, "leader.elected");
  if (
    !election?.d.clean ||
    t_us - election.t_us > DISPLAY_US.phantoms ||
    (incident && incident.t_us > election.t_us + SECOND)
  )
    return null;
  const phantoms = phantomsOf(partition, pastEvents).filter(({ epoch }) => epoch === election.d.epoch - 1);
  if (phantoms.length === 0) return null;
  if (phantoms.every(({ resentTo }) => resentTo !== undefined))
    return makeNarration(
      null,
      "The producer has sent the vanished records again.",
      "It had not heard “written”. With acks=1 they would be gone for good.",
    );
  return makeNarration(
    `part:${part}`,
    `An unsafe reader would hold ${spelledCount(phantoms.length, "record")} that vanished.`,
    "Real readers saw none of that: they stop at the high watermark.",
  );
}

function incidentOf({ pastEvents, t_us }: View): Event | undefined {
  // Skip session expiry and narrate its consequence instead: an election or an ISR shrink.
  const incident = leadingIncident(
    pastEvents.filter((event) => !isGroupEvent(event) && event.kind !== "heartbeat.missed"),
  );
  return incident && t_us - incident.t_us < DISPLAY_US[incident.kind === "fault.injected" ? "fault" : "incident"]
    ? incident
    : undefined;
}

const acksOf = ({ state }: View) => state.producers[0]?.config.acks;

function narratePartitionIncident(event: Event, view: View, log: TopicPartition): Narration | null {
  const { state } = view;
  const { part, topic, partition } = log;
  const stopped = state.brokers
    .filter(({ is_running, is_fenced }) => !is_running && !is_fenced)
    .map(({ id }) => `Broker ${id}`);
  if (event.kind === "fault.injected" && stopped.length > 1)
    return makeNarration(
      null,
      `${list(stopped)} have stopped.`,
      "Nobody knows yet: only their missing heartbeats will tell.",
    );
  if (event.kind === "fault.injected")
    return narrateUnreplicatedCrash(event, view, log) ?? narrateIncident(event, state);
  if (event.kind === "leader.elected" && event.d.clean) return narrateElection(event, view);
  if (event.kind === "loss.detected" && !event.d.acked)
    return makeNarration(
      null,
      `${capitalize(spelledCount(state.ledger.lost_unacked, "record is", "records are"))} lost so far.`,
      "The producer asked for no answer, so it will never know.",
    );
  if (event.kind === "loss.detected") {
    const why =
      acksOf(view) === "1"
        ? "With acks=1 the producer heard “written” before anybody had a copy."
        : "The producer had heard “written”, but the new leader had no copy.";
    return makeNarration(
      null,
      `Broker ${partition.leader} leads now, and ${spelledCount(event.recs.length, "record is", "records are")} lost.`,
      why,
    );
  }
  if (event.kind === "isr.shrunk") {
    const { broker } = event.d;
    const why = brokerOf(state, broker)?.is_fenced
      ? "Its heartbeats ended"
      : `It was behind for over ${duration(topic.lag_max_us)}`;
    return (
      narrateSmallIsr(view, log) ??
      makeNarration(
        `rep:${part}@${broker}`,
        `Broker ${broker} has left the ISR.`,
        `${why}. The leader no longer waits for it.`,
      )
    );
  }
  return narrateIncident(event, state);
}

/** Explains why "Stop the leader before it is copied" appears as two faults on the timeline. */
function narrateUnreplicatedCrash(
  { d, t_us }: EventOf<"fault.injected">,
  { pastEvents }: View,
  { partition }: TopicPartition,
): Narration | null {
  const before = ofKind(pastEvents, "fault.injected").at(-2);
  const wasCut = before?.d.fault === "cut" && before.d.target === d.target && t_us - before.t_us < SECOND;
  if (!wasCut || d.fault !== "crash" || d.target !== `broker:${partition.leader}`) return null;
  const stored = ofKind(pastEvents, "log.appended").flatMap(({ seq, recs }) => (seq > before.seq ? recs : []));
  return makeNarration(
    d.target,
    `Broker ${partition.leader} was cut off, stored ${spelledCount(stored.length, "record")}, and stopped.`,
    "Without the cut, its followers would have copied within milliseconds.",
  );
}

function narrateElection({ t_us, d: { part, from, to } }: EventOf<"leader.elected">, view: View): Narration {
  const old = brokerOf(view.state, from);
  const cause =
    !old || old.faults.length === 0 ? "" : `Broker ${from} ${old.is_running ? "fell silent" : "stopped"}, so `;
  const { lost_acked, lost_unacked } = view.state.ledger;
  const isLossDue = acksOf(view) !== "all" && view.t_us - t_us < LOSS_KNOWN_US;
  const outcome =
    lost_acked + lost_unacked > 0 || isLossDue
      ? "It is the first copy in the list that can lead."
      : acksOf(view) === "all"
        ? "It had every acknowledged record. Nothing is lost."
        : "By luck it had every record. Now stop a leader before it is copied.";
  return makeNarration(`rep:${part}@${to}`, `${cause}Broker ${to} leads P0 now.`, outcome);
}

function narrateStall(view: View, log: TopicPartition): Narration | null {
  const { part, partition } = log;
  const [leader, replica] = [brokerOf(view.state, partition.leader), leaderOf(partition)];
  if (!leader || !replica)
    return makeNarration(
      null,
      "P0 is offline: nobody may lead it.",
      "Restart the stopped brokers, or allow any copy and risk a loss.",
    );
  if (!leader.is_running) {
    const alone = unreplicatedTail(partition, replica, leader).length;
    const fact =
      alone > 0
        ? `Broker ${leader.id} is down, with ${spelledCount(alone, "record")} that nobody copied.`
        : `Broker ${leader.id} is down, and still counts as the leader.`;
    return makeNarration(
      "ctrl:active",
      fact,
      `The controller chooses another only after ${duration(leader.session_us)} of silence.`,
    );
  }
  const late = pendingReplicas(partition).filter(
    ({ id }) => leader.faults.length > 0 || brokerOf(view.state, id)?.faults.length,
  );
  if (late.length === 0) return narrateSmallIsr(view, log);
  return makeNarration(
    `part:${part}`,
    `The high watermark waits for ${list(late.map(({ id }) => `Broker ${id}`))}.`,
    "Nobody may read above it: a new leader might lack those records.",
  );
}

function narrateSmallIsr(view: View, { part, topic, partition: { isr, leader } }: TopicPartition): Narration | null {
  if (isr.length >= topic.min_isr)
    return isr.length > 1
      ? null
      : makeNarration(
          `part:${part}`,
          `Only Broker ${leader} is in sync, and writes go on.`,
          "“Written” now means one copy. If its disk dies, those records are lost.",
        );
  return makeNarration(
    `part:${part}`,
    `${capitalize(spelledCount(isr.length, "copy is", "copies are"))} in sync, and ${spellOut(topic.min_isr)} are needed.`,
    acksOf(view) === "all"
      ? "Writes are rejected, so nothing is promised that could be lost."
      : `With acks=${acksOf(view)} writes are still taken, but nobody may read them.`,
  );
}

function narrateTrackedRecord({ tracked, rec, state, t_us }: View): Narration | null {
  const last = lastOf(tracked, ...RECORD_EVENTS);
  if (!last || t_us - last.t_us > DISPLAY_US.record) return null;
  if (last.kind === "hw.advanced")
    return makeNarration(
      `rec:${rec}`,
      `The high watermark moves on to ${number(last.d.to)}.`,
      "Each follower asked for the next offset, which proves that it has this one.",
    );
  const text = narrateRecord(
    tracked.filter(({ seq }) => seq <= last.seq),
    state,
  );
  return text && { text, highlight: `rec:${rec}` };
}

function narrateSteadyState(view: View, { partition: { leader, isr, replicas } }: TopicPartition): Narration {
  const fact = `Broker ${leader} leads P0, and ${spelledCount(isr.length - 1, "follower copies", "followers copy")} it.`;
  const out = replicas.find(({ id }) => !isr.includes(id));
  if (out)
    return makeNarration(null, fact, `Broker ${out.id} is out of sync: nobody waits for it, and it cannot lead.`);
  return makeNarration(
    null,
    fact,
    acksOf(view) === "all"
      ? "Break something, and see what the copies are for."
      : "The producer does not wait for them. Stop the leader before it is copied.",
  );
}
