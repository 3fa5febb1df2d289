// The story of one partition. A fresh incident comes first; else what holds the partition up; else a record; else the rule.

import { awaited, brokerOf, leaderOf, stranded } from "../../closeups/replica-facts";
import { INCIDENTS, leadingIncident, tellIncident, telling, type Telling } from "../../cluster/incidents";
import { tellRecord } from "../../cluster/journey";
import { partitionsOf, type TopicPartition } from "../../cluster/things";
import type { Event, EventOf } from "../../contract";
import { capital, duration, list, number, SECOND, some, spelled } from "../../words/format";
import { lastOf, ofKind, type Director, type View } from "../../world/view";
import { APPENDS, phantomsOf } from "./unsafe-reader";

/** Every so many records, one is followed. */
const ROUND = 12;
const WAY = ["log.appended", "log.copied", "hw.advanced", "consumer.polled"] as const;
/** A fault soon gives way to what it causes. */
const STAYS_US = { record: SECOND / 2, fault: 2 * SECOND, incident: 5 * SECOND, phantoms: 10 * SECOND };
/** A loss is reported within this time of the election that causes it. */
const LOSS_KNOWN_US = SECOND / 2;
/** The group is only there to show what can be read. Its own troubles belong to another scene. */
const isOfGroup = ({ on }: Event) => /^(group|cons):/.test(on);

export const DIRECTOR: Director = {
  recall: [{ list: INCIDENTS, limit: 24 }, APPENDS],
  list: [{ level: "notice" }, { kinds: [...WAY] }],
  follow: ({ state }) => Math.round(state.ledger.sent / ROUND) * ROUND || null,
  // A step may reach into the round before or after.
  beats: ({ rec }) => [...INCIDENTS, ...[-ROUND, 0, ROUND].map((by) => ({ kinds: [...WAY], rec: Math.max(ROUND, (rec ?? 0) + by) }))],
  hold: (view) => (incidentOf(view)?.seq === view.seq ? 3600 : tell(view).ink === `rec:${view.rec}` ? 2600 : 0),
  speed: ({ state }) => (state.brokers.some(({ is_running, is_fenced }) => !is_running && !is_fenced) ? 2 : 1),
};

export function tell(view: View, hasUnsafeReader = false): Telling {
  const [log, incident] = [partitionsOf(view.state)[0], incidentOf(view)];
  if (!log) return telling(null, "This run has no partition.", "So there is nothing to copy.");
  return (
    (hasUnsafeReader ? ofPhantoms(view, log, incident) : null) ??
    (incident && ofIncident(incident, view, log)) ??
    ofHoldUp(view, log) ??
    ofRecord(view) ??
    (hasUnsafeReader ? UNSAFE_RULE : ofRule(view, log))
  );
}

const UNSAFE_RULE = telling(
  null,
  "Imagine a reader that does not wait for copies.",
  "Stop the leader before it is copied, and see what that reader would get.",
);

/** What the last election would have meant to a reader at the log end. A later incident comes first. */
function ofPhantoms({ recalled, t_us }: View, { part, partition }: TopicPartition, incident?: Event): Telling | null {
  const election = lastOf(recalled, "leader.elected");
  if (!election?.d.clean || t_us - election.t_us > STAYS_US.phantoms || (incident && incident.t_us > election.t_us + SECOND)) return null;
  const phantoms = phantomsOf(partition, recalled).filter(({ epoch }) => epoch === election.d.epoch - 1);
  if (phantoms.length === 0) return null;
  if (phantoms.every(({ resentTo }) => resentTo !== undefined))
    return telling(
      null,
      "The producer has sent the vanished records again.",
      "It had not heard “written”. With acks=1 they would be gone for good.",
    );
  return telling(
    `part:${part}`,
    `An unsafe reader would hold ${some(phantoms.length, "record")} that vanished.`,
    "Real readers saw none of that: they stop at the high watermark.",
  );
}

function incidentOf({ recalled, t_us }: View): Event | undefined {
  // The end of a session is told by what it causes: an election, or a smaller ISR.
  const incident = leadingIncident(recalled.filter((event) => !isOfGroup(event) && event.kind !== "heartbeat.missed"));
  return incident && t_us - incident.t_us < STAYS_US[incident.kind === "fault.injected" ? "fault" : "incident"] ? incident : undefined;
}

const acksOf = ({ state }: View) => state.producers[0]?.config.acks;

function ofIncident(event: Event, view: View, log: TopicPartition): Telling | null {
  const { state } = view;
  const { part, topic, partition } = log;
  const stopped = state.brokers.filter(({ is_running, is_fenced }) => !is_running && !is_fenced).map(({ id }) => `Broker ${id}`);
  if (event.kind === "fault.injected" && stopped.length > 1)
    return telling(null, `${list(stopped)} have stopped.`, "Nobody knows yet: only their missing heartbeats will tell.");
  if (event.kind === "fault.injected") return ofUncopiedStop(event, view, log) ?? tellIncident(event, state);
  if (event.kind === "leader.elected" && event.d.clean) return ofElection(event, view);
  if (event.kind === "loss.detected" && !event.d.acked)
    return telling(
      null,
      `${capital(some(state.ledger.lost_unacked, "record is", "records are"))} lost so far.`,
      "The producer asked for no answer, so it will never know.",
    );
  if (event.kind === "loss.detected") {
    const why =
      acksOf(view) === "1"
        ? "With acks=1 the producer heard “written” before anybody had a copy."
        : "The producer had heard “written”, but the new leader had no copy.";
    return telling(null, `Broker ${partition.leader} leads now, and ${some(event.recs.length, "record is", "records are")} lost.`, why);
  }
  if (event.kind === "isr.shrunk") {
    const { broker } = event.d;
    const why = brokerOf(state, broker)?.is_fenced ? "Its heartbeats ended" : `It was behind for over ${duration(topic.lag_max_us)}`;
    return (
      ofFewCopies(view, log) ??
      telling(`rep:${part}@${broker}`, `Broker ${broker} has left the ISR.`, `${why}. The leader no longer waits for it.`)
    );
  }
  return tellIncident(event, state);
}

/** "Stop the leader before it is copied" is two faults, and the time line shows both. */
function ofUncopiedStop({ d, t_us }: EventOf<"fault.injected">, { recalled }: View, { partition }: TopicPartition): Telling | null {
  const before = ofKind(recalled, "fault.injected").at(-2);
  const wasCut = before?.d.fault === "cut" && before.d.target === d.target && t_us - before.t_us < SECOND;
  if (!wasCut || d.fault !== "crash" || d.target !== `broker:${partition.leader}`) return null;
  const stored = ofKind(recalled, "log.appended").flatMap(({ seq, recs }) => (seq > before.seq ? recs : []));
  return telling(
    d.target,
    `Broker ${partition.leader} was cut off, stored ${some(stored.length, "record")}, and stopped.`,
    "Without the cut, its followers would have copied within milliseconds.",
  );
}

function ofElection({ t_us, d: { part, from, to } }: EventOf<"leader.elected">, view: View): Telling {
  const old = brokerOf(view.state, from);
  const cause = !old || old.faults.length === 0 ? "" : `Broker ${from} ${old.is_running ? "fell silent" : "stopped"}, so `;
  const { lost_acked, lost_unacked } = view.state.ledger;
  const isLossDue = acksOf(view) !== "all" && view.t_us - t_us < LOSS_KNOWN_US;
  const outcome =
    lost_acked + lost_unacked > 0 || isLossDue
      ? "It is the first copy in the list that can lead."
      : acksOf(view) === "all"
        ? "It had every acknowledged record. Nothing is lost."
        : "By luck it had every record. Now stop a leader before it is copied.";
  return telling(`rep:${part}@${to}`, `${cause}Broker ${to} leads P0 now.`, outcome);
}

function ofHoldUp(view: View, log: TopicPartition): Telling | null {
  const { part, partition } = log;
  const [leader, replica] = [brokerOf(view.state, partition.leader), leaderOf(partition)];
  if (!leader || !replica)
    return telling(null, "P0 is offline: nobody may lead it.", "Restart the stopped brokers, or allow any copy and risk a loss.");
  if (!leader.is_running) {
    const alone = stranded(partition, replica, leader).length;
    const fact =
      alone > 0
        ? `Broker ${leader.id} is down, with ${some(alone, "record")} that nobody copied.`
        : `Broker ${leader.id} is down, and still counts as the leader.`;
    return telling("ctrl:active", fact, `The controller chooses another only after ${duration(leader.session_us)} of silence.`);
  }
  const late = awaited(partition).filter(({ id }) => leader.faults.length > 0 || brokerOf(view.state, id)?.faults.length);
  if (late.length === 0) return ofFewCopies(view, log);
  return telling(
    `part:${part}`,
    `The high watermark waits for ${list(late.map(({ id }) => `Broker ${id}`))}.`,
    "Nobody may read above it: a new leader might lack those records.",
  );
}

function ofFewCopies(view: View, { part, topic, partition: { isr, leader } }: TopicPartition): Telling | null {
  if (isr.length >= topic.min_isr)
    return isr.length > 1
      ? null
      : telling(
          `part:${part}`,
          `Only Broker ${leader} is in sync, and writes go on.`,
          "“Written” now means one copy. If its disk dies, those records are lost.",
        );
  return telling(
    `part:${part}`,
    `${capital(some(isr.length, "copy is", "copies are"))} in sync, and ${spelled(topic.min_isr)} are needed.`,
    acksOf(view) === "all"
      ? "Writes are rejected, so nothing is promised that could be lost."
      : `With acks=${acksOf(view)} writes are still taken, but nobody may read them.`,
  );
}

function ofRecord({ told, rec, state, t_us }: View): Telling | null {
  const last = lastOf(told, ...WAY);
  if (!last || t_us - last.t_us > STAYS_US.record) return null;
  if (last.kind === "hw.advanced")
    return telling(
      `rec:${rec}`,
      `The high watermark moves on to ${number(last.d.to)}.`,
      "Each follower asked for the next offset, which proves that it has this one.",
    );
  const say = tellRecord(
    told.filter(({ seq }) => seq <= last.seq),
    state,
  );
  return say && { say, ink: `rec:${rec}` };
}

function ofRule(view: View, { partition: { leader, isr, replicas } }: TopicPartition): Telling {
  const fact = `Broker ${leader} leads P0, and ${some(isr.length - 1, "follower copies", "followers copy")} it.`;
  const out = replicas.find(({ id }) => !isr.includes(id));
  if (out) return telling(null, fact, `Broker ${out.id} is out of sync: nobody waits for it, and it cannot lead.`);
  return telling(
    null,
    fact,
    acksOf(view) === "all"
      ? "Break something, and see what the copies are for."
      : "The producer does not wait for them. Stop the leader before it is copied.",
  );
}
