// Narration for faults and their consequences. An event is narrated only while the state still agrees with it.

import type { Details, Event, EventOf, Filter, Id, State } from "../contract";
import { messageName } from "../simulation/message-id";
import { count, duration, list, number, SECOND } from "../text/format";
import { findPartition, isUnderMinIsr, lookUp } from "./entities";
import { faultyEntities, narrateFault } from "./fault-narration";
import { narrateRedirect } from "./journey";
import { narrateReplicaChange } from "./replica-narration";
import { makeNarration, narrateConsumerError, type Narration } from "./status-narration";
import { groupTitle, partTitle, titleOf } from "./titles";

export { makeNarration, type Narration };

/** Incident kinds in ascending priority. When incidents coincide, the one with the highest priority is narrated. */
const KINDS: (keyof Details)[] = [
  "schema.registered",
  "isr.shrunk",
  "rebalance.started",
  "heartbeat.missed",
  "consumer.stalled",
  "isr.expanded",
  "rebalance.finished",
  "schema.unavailable",
  "schema.rejected",
  "consumer.poisoned",
  "txn.failed",
  "txn.fenced",
  "txn.timed_out",
  "log.truncated",
  "ctrl.resigned",
  "ctrl.elected",
  "leader.elected",
  "reassignment.started",
  "reassignment.finished",
  "log.damage_found",
  "log.repaired",
  "log.unrepairable",
  "part.offline",
  "loss.detected",
];
/**
 * The event kinds that result directly from user actions. Such an event always replaces the current narration, and is
 * in turn replaced by the next incident.
 */
const CAUSES: (keyof Details)[] = [
  "fault.injected",
  "fault.cleared",
  "message.dropped",
  "log.corrupted",
  "command.rejected",
];
/** The errors that recur whenever a client retries. Only the first of a series is an incident. */
const RECURRING: (keyof Details)[] = ["schema.unavailable", "schema.rejected", "consumer.poisoned"];
const SAME_INCIDENT_US = SECOND / 2;
const SAME_SERIES_US = 5 * SECOND;

export const INCIDENTS: Filter[] = [
  { kinds: [...KINDS, ...CAUSES] },
  { kinds: ["txn.state"], d: { state: "CompleteAbort" } },
];

/** Returns the incident to narrate after these events. Ignores the setup events at time 0. */
export function leadingIncident(events: Event[]): Event | undefined {
  let leading: Event | undefined;
  let isRedirectPending = false;
  const lastSeen = new Map<string, number>();
  for (const event of events) {
    // A reassignment can raise the leader epoch without changing the leader.
    if (event.kind === "leader.elected" && event.d.from === event.d.to) continue;
    if (RECURRING.includes(event.kind)) {
      const series = `${event.kind} ${event.node}`;
      const isRepeat = event.t_us - (lastSeen.get(series) ?? -Infinity) < SAME_SERIES_US;
      lastSeen.set(series, event.t_us);
      if (isRepeat) continue;
    }
    // Narrate only the first redirect after an election. This requires `producer.redirected` in the scene's
    // `historyQueries`.
    if (event.kind === "leader.elected") isRedirectPending = true;
    if (event.kind === "producer.redirected" && isRedirectPending) [leading, isRedirectPending] = [event, false];
    const rank = rankOf(event);
    const takesPrecedence = !leading || event.t_us - leading.t_us > SAME_INCIDENT_US || rank > rankOf(leading);
    if (CAUSES.includes(event.kind) || (rank >= 0 && !isRoutine(event) && takesPrecedence)) leading = event;
  }
  return leading;
}

/**
 * Returns an incident's priority. An abort has the same priority as a failed transaction, so that it does not replace
 * the narration of the timeout or fencing that caused it.
 */
const rankOf = (event: Event) =>
  KINDS.indexOf(event.kind === "txn.state" && event.d.state === "CompleteAbort" ? "txn.failed" : event.kind);

/** Whether an event is part of the setup. This includes the registration of a subject's first schema version. */
const isRoutine = (event: Event) => event.t_us === 0 || (event.kind === "schema.registered" && event.d.version === 1);

/** Returns `null` if the event is not an incident, or if what it reported no longer holds in `state`. */
export function narrateIncident(event: Event, state: State): Narration | null {
  switch (event.kind) {
    case "fault.injected": {
      const text = narrateFault(event.d.target, state);
      return text && makeNarration(event.d.target, ...text);
    }
    case "fault.cleared":
      return narrateHealing(event.d.target, state);
    case "message.dropped": {
      const { from, to, is_response } = event.d;
      const client = is_response ? to : from;
      return makeNarration(
        client,
        `The connection breaks, and the ${messageName(event.d)} is lost.`,
        `${titleOf(state, client)} cannot tell if its request was processed.`,
      );
    }
    case "command.rejected":
      return makeNarration(null, "The command was rejected.", event.d.reason);
    default:
      return (
        narrateControlPlane(event, state) ??
        narratePartition(event, state) ??
        narrateReplicaChange(event, state) ??
        narrateGroup(event, state) ??
        narrateSchema(event, state) ??
        narrateTransaction(event, state)
      );
  }
}

function narrateHealing(target: Id, state: State): Narration | null {
  const faulty = faultyEntities(state);
  if (target === "cluster")
    return faulty.length > 0
      ? null
      : makeNarration(null, "All faults are cleared.", "Stopped processes restart, and network partitions end.");
  const { broker, voter, producer, group, member } = lookUp(state, target);
  if (faulty.includes(target) || !(broker ?? voter ?? producer ?? member ?? target === "registry")) return null;
  const back = (effect: string) => makeNarration(target, `${titleOf(state, target)} is back.`, effect);
  if (broker) return back("A replica outside the ISR must catch up before it can rejoin.");
  if (voter) return back("A controller becomes active only with the votes of a majority.");
  if (member && group?.is_share) return back("It takes the next record that no other consumer has locked.");
  if (member) return back("If it has to rejoin its group, it starts from the committed offsets.");
  if (producer?.source) return back("If it had crashed, it resumes from its stored source offset.");
  if (producer) return back("It can send records again.");
  return back("Its schemas are stored in the topic _schemas, so none were lost.");
}

function narrateControlPlane(event: Event, state: State): Narration | null {
  const { active } = state.controller;
  switch (event.kind) {
    case "heartbeat.missed": {
      const { from, session_us } = event.d;
      return makeNarration(
        from,
        `The session of ${titleOf(state, from)} expired ${duration(session_us)} after its last heartbeat.`,
        from.startsWith("broker:")
          ? "The controller fences a broker whose session expires."
          : "The group coordinator removes a member whose session expires.",
      );
    }
    case "ctrl.resigned":
      if (active !== null) return null;
      return makeNarration(
        `ctrl:${event.d.ctrl}`,
        `Controller ${event.d.ctrl} is no longer the active controller.`,
        "Metadata can change only with a majority of the KRaft quorum.",
      );
    case "ctrl.elected":
      if (active !== event.d.ctrl) return null;
      return makeNarration(
        `ctrl:${active}`,
        `Controller ${active} is now the active KRaft controller.`,
        "It has every committed record of the metadata log.",
      );
    default:
      return null;
  }
}

function narratePartition(event: Event, state: State): Narration | null {
  const log = "part" in event.d && findPartition(state, event.d.part);
  if (!log) return null;
  const { part, topic, partition } = log;
  const name = partTitle(state, part);
  switch (event.kind) {
    case "leader.elected":
      if (partition.leader !== event.d.to) return null;
      return makeNarration(
        `rep:${part}@${event.d.to}`,
        `Broker ${event.d.to} is the new leader of ${name}.`,
        explainElection(event, state),
      );
    case "producer.redirected":
      return partition.leader === event.d.to ? makeNarration(event.node, ...narrateRedirect(event, state)) : null;
    case "part.offline":
      if (partition.leader !== null) return null;
      return makeNarration(
        `part:${part}`,
        `${name} is offline.`,
        "No available replica is known to have every committed record.",
      );
    case "isr.shrunk":
      if (partition.isr.includes(event.d.broker) || partition.leader === null) return null;
      return makeNarration(
        `rep:${part}@${event.d.broker}`,
        `Broker ${event.d.broker} was removed from the ISR of ${name}.`,
        isUnderMinIsr(topic, partition)
          ? `The ISR is below min.insync.replicas=${topic.min_isr}, so acks=all writes are rejected.`
          : partition.isr.length === 1
            ? "The leader is alone in the ISR, so the high watermark waits for no follower."
            : "The high watermark no longer waits for that replica.",
      );
    case "isr.expanded": {
      if (!partition.isr.includes(event.d.broker)) return null;
      const isNew = partition.adding.includes(event.d.broker);
      return makeNarration(
        `rep:${part}@${event.d.broker}`,
        `Broker ${event.d.broker} has ${isNew ? "joined" : "rejoined"} the ISR of ${name}.`,
        "It caught up with the leader, so it is eligible for election.",
      );
    }
    case "log.truncated":
      if (event.d.fault) return narrateBrokerFault(event.d.broker, state);
      return makeNarration(
        `rep:${part}@${event.d.broker}`,
        `Broker ${event.d.broker} truncated ${name} from offset ${number(event.d.from)} to ${number(event.d.to)}.`,
        "A follower removes the records that the leader’s log does not have.",
      );
    case "loss.detected":
      return makeNarration(
        null,
        `${name} lost ${count(event.recs.length, event.d.acked ? "acknowledged record" : "record")}.`,
        event.d.acked
          ? "The new leader’s log lacks data that the producer received an ack for."
          : "With acks=0, the producer is not notified of the loss.",
      );
    default:
      return null;
  }
}

function narrateBrokerFault(broker: number, state: State): Narration | null {
  const text = narrateFault(`broker:${broker}`, state);
  return text && makeNarration(`broker:${broker}`, ...text);
}

function explainElection({ d }: EventOf<"leader.elected">, state: State): string {
  if (state.brokers.some(({ id, is_running }) => id === d.to && !is_running))
    return "It is down too, but the controller will notice only when its session expires.";
  if (!d.clean) return "The election was unclean: any records the new leader lacked are lost.";
  const former = state.brokers.find(({ id }) => id === d.from);
  return former?.faults.some(({ fault }) => fault === "kill" || fault === "wipe")
    ? `Ottla detects a killed broker at once. Kafka would wait up to ${duration(former.session_us)}.`
    : "The controller elected a replica that has every committed record.";
}

function narrateGroup(event: Event, state: State): Narration | null {
  const group = state.groups.find(({ id }) => "group" in event.d && id === event.d.group);
  if (!group) return null;
  const id = `group:${group.id}`;
  const isRebalancing = group.rebalance?.ended_us === null;
  const isDeserted = group.members.every(({ state }) => state === "dead");
  // A consumer that keeps crashing on a poison pill causes repeated rebalances. Narrate the consumer's error instead of
  // the rebalances.
  const error = narrateConsumerError(group, state);
  switch (event.kind) {
    case "consumer.poisoned": {
      const { member, offset, part, policy } = event.d;
      if (policy === "crash") return error;
      return makeNarration(
        id,
        `${titleOf(state, `cons:${group.id}/${member}`)} could not deserialize offset ${number(offset)} of ${partTitle(state, part)}.`,
        policy === "skip"
          ? "It skips the poison pill and continues with the next record."
          : `It copies the poison pill to the dead letter topic ${group.dead_letters}.`,
      );
    }
    case "consumer.stalled": {
      const consumer = `cons:${group.id}/${event.d.member}`;
      return makeNarration(
        consumer,
        `${titleOf(state, consumer)} exceeded max.poll.interval.ms.`,
        "A consumer that stops polling leaves its group, despite its heartbeats.",
      );
    }
    case "rebalance.started":
      if (error || !isRebalancing || isDeserted) return null;
      return makeNarration(
        id,
        `${groupTitle(group)} is rebalancing.`,
        "Its partitions are being reassigned among its members.",
      );
    case "rebalance.finished": {
      if (error || isRebalancing || isDeserted) return null;
      const { moved } = event.d;
      const moves =
        moved.length > 2
          ? `${moved.length} partitions moved`
          : list(moved.map(({ partition, to }) => `P${partition} moved to ${to}`));
      return makeNarration(
        id,
        `${groupTitle(group)} has rebalanced.`,
        moves ? `${moves}. A new owner starts at the committed offset.` : "No partition moved to a different consumer.",
      );
    }
    case "txn.failed":
      return makeNarration(
        id,
        `A transaction of ${group.id} failed with ${event.d.code}.`,
        event.d.is_fatal
          ? "The error is fatal, so the application restarts its producer."
          : "The application aborts and rewinds to its committed offsets.",
      );
    default:
      return null;
  }
}

function narrateSchema(event: Event, state: State): Narration | null {
  switch (event.kind) {
    case "schema.registered":
      return makeNarration(
        "registry",
        `Schema Registry stored version ${event.d.version} of ${event.d.subject}.`,
        `Records that use this version carry the schema id ${event.d.id}.`,
      );
    case "schema.rejected":
      return makeNarration(
        "registry",
        `Schema Registry rejected an incompatible schema for ${event.d.subject}.`,
        "The send failed in the serializer, so the record never reached a broker.",
      );
    case "schema.unavailable":
      return makeNarration(
        "registry",
        `A request from ${titleOf(state, event.node)} to Schema Registry failed.`,
        "A client needs the registry only for schemas that it has not cached.",
      );
    default:
      return null;
  }
}

function narrateTransaction(event: Event, state: State): Narration | null {
  switch (event.kind) {
    case "txn.timed_out":
      return makeNarration(
        `txn:${event.d.id}`,
        `A transaction of ${event.d.id} timed out after ${duration(event.d.timeout_us)}.`,
        "Ottla aborts it at the deadline. Kafka checks for timeouts every 10 s.",
      );
    case "txn.fenced":
      return makeNarration(
        `txn:${event.d.id}`,
        `The transaction coordinator fenced an old producer of ${event.d.id}.`,
        "Requests with the old producer epoch are rejected.",
      );
    case "txn.state":
      if (event.d.state !== "CompleteAbort" || !state.transactions.some(({ id }) => id === event.d.id)) return null;
      return makeNarration(
        `txn:${event.d.id}`,
        `A transaction of ${event.d.id} was aborted.`,
        "Its records stay in the log, and read_committed consumers skip them.",
      );
    default:
      return null;
  }
}
