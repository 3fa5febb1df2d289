// Narration for the Replication scene. In order of priority: a recent incident, a stalled partition, the tracked
// record, the steady state.

import { brokerOf, isStaleLeader, leaderOf, pendingReplicas, unreplicatedTail } from "../../closeups/replica-status";
import { INCIDENTS, leadingIncident, narrateIncident, makeNarration, type Narration } from "../../cluster/incidents";
import { narrateRecord } from "../../cluster/journey";
import { canReplicate, partitionsOf, type TopicPartition } from "../../cluster/entities";
import type { Event, EventOf } from "../../contract";
import { capitalize, count, duration, number, SECOND, spelledCount } from "../../text/format";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../../simulation/view";
import { brokerNames } from "../../text/names";
import { historyQueries } from "./stage";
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
/** Group events are not narrated. This scene's consumer group exists only to show which records are readable. */
const isGroupEvent = ({ on }: Event) => /^(group|cons):/.test(on);

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [{ list: INCIDENTS, limit: 24 }, APPENDS, ...historyQueries],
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
  if (!log) return makeNarration(null, "This run has no partition.", "There is nothing to replicate.");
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
  "Suppose that consumers could read above the high watermark.",
  "Crash the leader before replication to see what they would read.",
);

/**
 * Narrates what a recent clean election would have meant for a consumer that could read past the high watermark. An
 * incident more than a second after the election takes priority.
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
      "The producer has retried the records that were not replicated.",
      "It had received no ack for them, so they are not lost.",
    );
  return makeNarration(
    `part:${part}`,
    `A consumer at the LEO would have read ${spelledCount(phantoms.length, "record")} that the new leader lacked.`,
    "Real consumers stop at the high watermark, which prevents this.",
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
  switch (event.kind) {
    case "fault.injected":
      return narrateUnreplicatedCrash(event, view, log) ?? narrateCrashes(view) ?? narrateIncident(event, state);
    case "leader.elected":
      return event.d.to === log.partition.leader ? narrateElection(event, view, log) : null;
    case "loss.detected":
      return event.d.acked
        ? makeNarration(
            null,
            `${capitalize(spelledCount(state.ledger.lost_acked, "acknowledged record is", "acknowledged records are"))} lost.`,
            "The old leader sent the ack, but the new leader never fetched the data.",
          )
        : makeNarration(
            null,
            `${capitalize(spelledCount(state.ledger.lost_unacked, "record is", "records are"))} lost so far.`,
            "With acks=0 there is no response, so the producer cannot detect it.",
          );
    case "isr.shrunk":
      return narrateIsrShrink(event, view, log);
    default:
      return narrateIncident(event, state);
  }
}

function narrateCrashes({ state }: View): Narration | null {
  const down = state.brokers.filter(({ is_running, is_fenced }) => !is_running && !is_fenced).map(({ id }) => id);
  return down.length > 1
    ? makeNarration(
        null,
        `${brokerNames(down)} are down.`,
        "The KRaft controller fences them when their sessions time out.",
      )
    : null;
}

/** Explains why "Crash the leader before replication" appears as two faults on the timeline. */
function narrateUnreplicatedCrash(
  { d, t_us }: EventOf<"fault.injected">,
  { pastEvents }: View,
  { partition }: TopicPartition,
): Narration | null {
  const before = ofKind(pastEvents, "fault.injected").at(-2);
  const wasIsolated = before?.d.fault === "cut" && before.d.target === d.target && t_us - before.t_us < SECOND;
  if (!wasIsolated || d.fault !== "crash" || d.target !== `broker:${partition.leader}`) return null;
  const appended = ofKind(pastEvents, "log.appended").flatMap(({ seq, recs }) => (seq > before.seq ? recs : []));
  return makeNarration(
    d.target,
    `Broker ${partition.leader} was isolated, appended ${spelledCount(appended.length, "record")}, and crashed.`,
    "Without the isolation, followers would have fetched within milliseconds.",
  );
}

/** Returns a sentence on how Kafka differs, if Ottla fenced the broker because its process exited. */
function immediateFencing({ state }: View, id: number | null): string | undefined {
  const broker = brokerOf(state, id);
  if (!broker?.faults.some(({ fault }) => fault === "kill" || fault === "wipe")) return undefined;
  return `Ottla fenced Broker ${id} when its socket closed. Kafka waits up to ${duration(broker.session_us)}.`;
}

function narrateIsrShrink({ d, t_us }: EventOf<"isr.shrunk">, view: View, log: TopicPartition): Narration | null {
  if (log.partition.isr.includes(d.broker) || log.partition.leader === null) return null;
  const broker = brokerOf(view.state, d.broker);
  const makeShrink = (why: string) =>
    makeNarration(`rep:${d.part}@${d.broker}`, `Broker ${d.broker} has left the ISR.`, why);
  const difference = immediateFencing(view, d.broker);
  if (difference) return makeShrink(difference);
  const hasRestarted = ofKind(view.pastEvents, "fault.cleared").some((heal) => t_us - heal.t_us < SECOND);
  return (
    narrateSmallIsr(view, log) ??
    makeShrink(
      broker?.is_fenced || hasRestarted
        ? "The KRaft controller removed it, so the leader no longer waits for it."
        : `It lagged for more than ${duration(log.topic.lag_max_us)} (replica.lag.time.max.ms).`,
    )
  );
}

function narrateElection(event: EventOf<"leader.elected">, view: View, log: TopicPartition): Narration | null {
  const { part, from, to, clean } = event.d;
  const makeElection = (outcome: string) =>
    makeNarration(`rep:${part}@${to}`, `The KRaft controller elected Broker ${to} as the leader of P0.`, outcome);
  if (isUncleanRecovery(event, view, log))
    return makeElection("Ottla compared the replicas’ logs. Kafka elects the last known leader.");
  if (!clean) return narrateIncident(event, view.state);
  const { lost_acked, lost_unacked } = view.state.ledger;
  const isLossDue = acksOf(view) !== "all" && view.t_us - event.t_us < LOSS_KNOWN_US;
  return makeElection(
    immediateFencing(view, from) ??
      (lost_acked + lost_unacked > 0 || isLossDue
        ? "The new leader had every record below the high watermark."
        : acksOf(view) === "all"
          ? "The new leader had every acknowledged record, so none was lost."
          : `Nothing was lost this time, but acks=${acksOf(view)} does not guarantee that.`),
  );
}

/** Returns whether an offline partition got a leader that had itself crashed. See ADR 0009. */
function isUncleanRecovery({ d, seq }: EventOf<"leader.elected">, { pastEvents }: View, { topic }: TopicPartition) {
  if (!d.clean && topic.config["unclean.leader.election.enable"] === "true") return false;
  const earlier = pastEvents.filter((event) => event.seq < seq);
  const fault = ofKind(earlier, "fault.injected").findLast((event) => event.d.target === `broker:${d.to}`);
  const rejoined = ofKind(earlier, "isr.expanded").findLast((event) => event.d.broker === d.to);
  return (
    lastOf(earlier, "part.offline", "leader.elected")?.kind === "part.offline" &&
    (fault?.d.fault === "crash" || fault?.d.fault === "kill") &&
    fault.seq > (rejoined?.seq ?? 0)
  );
}

function narrateStall(view: View, log: TopicPartition): Narration | null {
  const { state } = view;
  const { part, partition } = log;
  const [leader, replica] = [brokerOf(state, partition.leader), leaderOf(partition)];
  if (!leader || !replica)
    return makeNarration(
      null,
      "P0 is offline: no available replica is known to have every record.",
      state.brokers.some(({ faults }) => faults.length > 0)
        ? "Recover the brokers, or enable unclean leader election and risk a loss."
        : "Ottla compares the replicas’ logs. Kafka elects the last known leader.",
    );
  if (!leader.is_running) {
    const alone = unreplicatedTail(partition, replica, leader).length;
    return makeNarration(
      "ctrl:active",
      alone > 0
        ? `Broker ${leader.id} is down, with ${spelledCount(alone, "record")} that no follower has fetched.`
        : `Broker ${leader.id} is down, but it is still the leader.`,
      state.controller.active === null
        ? "Without an active KRaft controller, there can be no election."
        : "The KRaft controller elects a new leader after the session timeout.",
    );
  }
  const stale = state.brokers.find((broker) => isStaleLeader(log, broker, view.pastEvents));
  const late = pendingReplicas(partition)
    .map(({ id }) => id)
    .filter((id) => leader.faults.length > 0 || brokerOf(state, id)?.faults.length);
  if (late.length > 0 && partition.isr.length >= log.topic.min_isr)
    return makeNarration(
      `part:${part}`,
      `The high watermark waits for ${brokerNames(late)}, still in the ISR.`,
      "Consumers stop at the watermark: a new leader might lack later records.",
    );
  if (stale)
    return makeNarration(
      `broker:${stale.id}`,
      `Broker ${leader.id} leads P0, but Broker ${stale.id} has not learned of the election.`,
      "The old leader cannot reach the controller, so it still acts as leader.",
    );
  return narrateSmallIsr(view, log);
}

function narrateSmallIsr(view: View, { part, topic, partition: { isr, leader } }: TopicPartition): Narration | null {
  const acks = acksOf(view);
  if (isr.length < topic.min_isr)
    return makeNarration(
      `part:${part}`,
      `The ISR has ${count(isr.length, "replica")}, but min.insync.replicas is ${topic.min_isr}.`,
      acks === "all"
        ? "The leader rejects acks=all writes with NOT_ENOUGH_REPLICAS."
        : `The leader accepts acks=${acks} writes, but the high watermark cannot move.`,
    );
  if (isr.length > 1) return null;
  return makeNarration(
    `part:${part}`,
    `Only Broker ${leader} is in the ISR, which min.insync.replicas=1 allows.`,
    "Even with acks=all, new records are lost if that broker’s disk fails.",
  );
}

function narrateTrackedRecord({ tracked, rec, state, t_us }: View): Narration | null {
  const last = lastOf(tracked, ...RECORD_EVENTS);
  if (!last || t_us - last.t_us > DISPLAY_US.record) return null;
  if (last.kind === "hw.advanced")
    return makeNarration(
      `rec:${rec}`,
      `The high watermark has advanced to ${number(partitionsOf(state)[0]?.partition.hw)}.`,
      "A follower confirms a record by fetching from the next offset.",
    );
  const text = narrateRecord(
    tracked.filter(({ seq }) => seq <= last.seq),
    state,
  );
  return text && { text, highlight: `rec:${rec}` };
}

const ACKS_EXPLANATIONS: Record<string, string> = {
  all: "With acks=all, the leader acknowledges once the whole ISR has a record.",
  "1": "With acks=1, the leader acknowledges before any follower has fetched.",
  "0": "With acks=0, the producer sends and does not wait for any ack.",
};

function narrateSteadyState(view: View, { partition: { leader, isr, replicas } }: TopicPartition): Narration {
  const fact = `Broker ${leader} leads P0, with ${spelledCount(isr.length - 1, "in-sync follower")}.`;
  const isUnreachable = (id: number) => !canReplicate(brokerOf(view.state, leader), brokerOf(view.state, id));
  const unreachable = isr.filter((id) => id !== leader && isUnreachable(id));
  const out = replicas.map(({ id }) => id).filter((id) => !isr.includes(id));
  return makeNarration(
    null,
    fact,
    unreachable.length > 0
      ? `${brokerNames(unreachable)} cannot fetch, and will fall behind.`
      : out.length > 0
        ? `The leader does not wait for ${brokerNames(out)}, outside the ISR.`
        : (ACKS_EXPLANATIONS[acksOf(view) ?? "all"] ?? ""),
  );
}
