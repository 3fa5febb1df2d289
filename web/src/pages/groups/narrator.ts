// Narration for the Groups scene. In order of priority: an outage, a rebalance, a recent event, lag, idle consumers,
// the steady state.

import { isSilentOwner, isRebalancing, MOVES_SHOWN_US } from "../../closeups/member-status";
import { narrateIncident, makeNarration, type Narration } from "../../cluster/incidents";
import { memberId } from "../../cluster/entities";
import type { EventOf, Group, Member, State } from "../../contract";
import { capitalize, count, duration, list, number, SECOND, spelledCount } from "../../text/format";
import { faultCaption, nameOf } from "../../text/names";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../../simulation/view";
import { isRestart, protocolOf, PROTOCOLS } from "./protocols";
import { historyQueries } from "./stage";

const NOTABLE_EVENTS = ["fault.injected", "command.rejected", "consumer.stalled", "rebalance.finished"] as const;
const MEMBERSHIP = ["member.joined", "member.left", "member.expired"] as const;
const NARRATION_STEPS = [
  { kinds: [...NOTABLE_EVENTS, "rebalance.started"] },
  { kinds: ["group.state"], d: { state: "CompletingRebalance" } },
];
/** Lag above this many records counts as a backlog. A partition normally accumulates less between two commits. */
const BACKLOG = 15;

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [
    { list: [{ kinds: [...NOTABLE_EVENTS, "command.given"] }], limit: 40 },
    { list: [{ kinds: ["group.configured"] }], limit: 200 },
    { list: [{ kinds: [...MEMBERSHIP, "part.created"] }], limit: 24 },
    ...historyQueries,
    { list: [{ kinds: ["lag.sampled"] }], limit: 600 },
  ],
  list: [{ level: "notice" }, { kinds: ["consumer.positioned", "commit.stored"] }],
  narrationSteps: () => NARRATION_STEPS,
  manualSteps: ({ state }) =>
    state.groups.some(isUnstable)
      ? NARRATION_STEPS
      : [...NARRATION_STEPS, { kinds: ["consumer.polled", "commit.stored"] }],
  hold: ({ event, state }) => (event.kind === "group.state" && !state.groups.some(isFullyPaused) ? 0 : 2400),
  speed: ({ state }) => (state.groups.some(isUnstable) ? 2 : 1),
};

export function narrate(view: View): Narration {
  const { state } = view;
  const first = (narrator: (group: Group) => Narration | null) =>
    state.groups.flatMap((group) => narrator(group) ?? [])[0];
  return (
    narrateOutage(state) ??
    first((group) => narrateRebalancing(group, view)) ??
    narrateRecentEvent(view) ??
    first((group) => narrateLag(group)) ??
    first(narrateIdle) ??
    narrateSteadyState(state)
  );
}

const isUnstable = (group: Group) => isRebalancing(group) || group.members.some(isSilentOwner);
const isFullyPaused = ({ members, offsets }: Group) =>
  members.some(({ state }) => state === "paused") && offsets.every(({ owner }) => owner === null);
const partitions = (ids: number[]) =>
  ids.length > 3 ? spelledCount(ids.length, "partition") : list(ids.map((id) => `P${id}`));

function narrateOutage({ groups, topics }: State): Narration | null {
  const group = groups.find(({ coordinator, gen }) => coordinator === null && gen > 0);
  if (group)
    return makeNarration(
      `coordinator:${group.id}`,
      `The group coordinator of ${group.id} is unavailable.`,
      "Without a coordinator, the group cannot commit offsets or rebalance.",
    );
  const offline = topics.flatMap((topic) => topic.partitions).filter(({ leader }) => leader === null);
  if (offline.length === 0) return null;
  return makeNarration(
    null,
    `${capitalize(partitions(offline.map(({ id }) => id)))} ${offline.length > 1 ? "are" : "is"} offline.`,
    "Consumers cannot fetch from a partition that has no leader.",
  );
}

function narrateRebalancing(group: Group, { pastEvents }: View): Narration | null {
  if (!isRebalancing(group)) return null;
  const highlight = `coordinator:${group.id}`;
  if (isRestart(pastEvents))
    return makeNarration(
      highlight,
      `The consumers of ${group.id} are restarting.`,
      "A client reads its configuration only at startup.",
    );
  if (isFullyPaused(group))
    return makeNarration(
      highlight,
      `No consumer in ${group.id} is reading.`,
      "All members have revoked their partitions and await a new assignment.",
    );
  const silent = group.members.find(isSilentOwner);
  if (silent && group.members.some(({ state }) => state === "paused"))
    return makeNarration(
      highlight,
      `The rebalance is waiting for ${silent.id}, which sends no heartbeats.`,
      "An eager rebalance ends when every member has rejoined or timed out.",
    );
  if (group.delivered === 0)
    return makeNarration(
      highlight,
      `Consumer group ${group.id} is starting.`,
      "Its consumers join through the group coordinator to get partitions.",
    );
  const cause = ofKind(pastEvents, ...MEMBERSHIP, "part.created").findLast(
    ({ d, t_us }) => t_us <= (group.rebalance?.began_us ?? 0) && ("part" in d || d.group === group.id),
  );
  const verbs = { "member.joined": "joined", "member.left": "left", "member.expired": "timed out" };
  const why =
    cause?.kind === "part.created" ? "the topic has new partitions" : cause && `${cause.d.member} ${verbs[cause.kind]}`;
  return makeNarration(
    highlight,
    `Group ${group.id} is rebalancing${why ? ` because ${why}` : ""}.`,
    PROTOCOLS[protocolOf(group.config)].rule,
  );
}

/** Narrates the latest notable event or seek if it is recent and no other command has been issued since. */
function narrateRecentEvent(view: View): Narration | null {
  const notable = lastOf(view.pastEvents, ...NOTABLE_EVENTS, "command.given");
  if (!notable) return null;
  const age_us = view.t_us - notable.t_us;
  if (notable.kind === "command.given" && notable.d.cmd.type === "seek" && age_us < MOVES_SHOWN_US) {
    const { target, to } = notable.d.cmd;
    return makeNarration(
      target,
      typeof to === "object" && "t_us" in to
        ? `You moved the position of ${nameOf(target)} to the time ${duration(to.t_us)}.`
        : `You moved the position of ${nameOf(target)}.`,
      "Reading does not delete records, so a consumer can read them again.",
    );
  }
  if (notable.kind !== "rebalance.finished") return age_us < 2 * SECOND ? narrateIncident(notable, view.state) : null;
  const group = view.state.groups.find(({ id }) => id === notable.d.group);
  if (!group?.rebalance || group.members.length === 0 || age_us >= MOVES_SHOWN_US) return null;
  if (isRestart(view.pastEvents, notable.seq))
    return makeNarration(
      `group:${group.id}`,
      "The consumers have restarted with the new setting.",
      "Add or remove a consumer to see which partitions move and which pause.",
    );
  return (
    narrateNewGroup(group, notable) ??
    narrateTakeover(group, notable) ??
    narrateIdle(group) ??
    narrateRebalanceCost(group, notable)
  );
}

type Finished = EventOf<"rebalance.finished">;

function narrateNewGroup({ id, config, offsets, rebalances }: Group, { d }: Finished): Narration | null {
  if (rebalances > 1 || d.moved.filter(({ from }) => from === null).length < offsets.length) return null;
  return config["auto.offset.reset"] === "latest"
    ? makeNarration(
        `group:${id}`,
        `The new group ${id} started at the log end offset.`,
        "With auto.offset.reset=latest, it skips all existing records.",
      )
    : makeNarration(
        `group:${id}`,
        `The new group ${id} started at the earliest offset.`,
        "With auto.offset.reset=earliest, it replays all retained records.",
      );
}

function narrateTakeover(group: Group, { d }: Finished): Narration | null {
  const move = d.moved.find(({ from }) =>
    group.members.some(({ id, state }) => id === from && (state === "dead" || state === "out")),
  );
  const offsets = move && group.offsets[move.partition];
  if (!offsets || offsets.owner !== move.to) return null;
  return makeNarration(
    `part:${group.topic}/${offsets.id}`,
    `${move.from} is no longer a member, so ${move.to} took over P${offsets.id}.`,
    `${move.to} resumes at the committed offset and repeats any uncommitted work.`,
  );
}

function narrateRebalanceCost({ id }: Group, { d: { moved, paused_us } }: Finished): Narration {
  const ids = moved.map(({ partition }) => partition).sort((a, b) => a - b);
  return makeNarration(
    `group:${id}`,
    `The rebalance moved ${ids.length > 0 ? partitions(ids) : "no partitions"}.`,
    paused_us > 0
      ? `In total, partitions were without a consumer for ${duration(paused_us)}.`
      : "No consumer had to pause.",
  );
}

function narrateLag(group: Group): Narration | null {
  const faulty = group.members.find(({ assigned, faults }) => assigned.length > 0 && faults.length > 0);
  if (faulty) return narrateFaultyConsumer(group, faulty);
  if (group.members.every(({ state }) => state === "dead"))
    return makeNarration(
      `group:${group.id}`,
      `Group ${group.id} has no running consumers, and its lag is ${number(group.lag)}.`,
      "The records stay in the log, so a consumer can read them later.",
    );
  const [worst] = group.offsets.toSorted((a, b) => (b.lag ?? 0) - (a.lag ?? 0));
  const owner = group.members.find(({ id }) => id === worst?.owner);
  if (!worst || !owner || (worst.lag ?? 0) <= BACKLOG) return null;
  return makeNarration(
    `part:${group.topic}/${worst.id}`,
    `${owner.id} has a lag of ${count(worst.lag ?? 0, "record")} on P${worst.id}.`,
    owner.assigned.length > 1
      ? `It reads ${spelledCount(owner.assigned.length, "partition")}, so more consumers could share its load.`
      : "More consumers cannot help: a partition has one consumer per group.",
  );
}

function narrateFaultyConsumer(group: Group, member: Member): Narration {
  const lag = member.assigned.reduce((sum, id) => sum + (group.offsets[id]?.lag ?? 0), 0);
  const has = (kind: string) => member.faults.some(({ fault }) => fault === kind);
  const [condition, consequence] = isSilentOwner(member)
    ? [
        "sends no heartbeats",
        `It keeps its assignment until the ${duration(group.session_us)} session timeout expires.`,
      ]
    : has("cut") || has("deaf")
      ? ["has a network fault", "If its heartbeats stop, its session times out and the group rebalances."]
      : has("freeze")
        ? ["has stopped polling", "It still sends heartbeats, so it stays until max.poll.interval.ms expires."]
        : [`is ${faultCaption(member.faults)}`, "Lag grows whenever records arrive faster than they are processed."];
  return makeNarration(
    memberId(group, member),
    `${member.id} ${condition}. The lag on ${partitions(member.assigned)} is ${number(lag)}.`,
    consequence,
  );
}

function narrateIdle(group: Group): Narration | null {
  const [idle, ...more] = group.members.filter(({ state }) => state === "idle");
  if (!idle) return null;
  const who = more.length > 0 ? `${capitalize(spelledCount(more.length + 1, "consumer"))} are` : `${idle.id} is`;
  return makeNarration(
    memberId(group, idle),
    `${who} idle: the topic has only ${spelledCount(group.offsets.length, "partition")}.`,
    "Each partition is assigned to exactly one consumer in the group.",
  );
}

function narrateSteadyState({ groups }: State): Narration {
  const [group] = groups;
  if (!group) return makeNarration(null, "There is no consumer group.", "The records stay in the log.");
  const unassigned = group.offsets.filter(({ owner }) => owner === null).map(({ id }) => id);
  if (unassigned.length > 0)
    return makeNarration(
      null,
      `No consumer is assigned to ${partitions(unassigned)}.`,
      "The next rebalance assigns every partition to a member.",
    );
  if (groups.length > 1)
    return makeNarration(
      null,
      `${capitalize(spelledCount(groups.length, "consumer group"))} read the same topic independently.`,
      "Each has its own group.id and its own committed offsets.",
    );
  const readers = group.members.filter(({ assigned }) => assigned.length > 0);
  const subject = capitalize(spelledCount(readers.length, "consumer reads", "consumers share"));
  const fact = `${subject} ${spelledCount(group.offsets.length, "partition")}.`;
  const busy = readers.find(({ assigned }) => assigned.length > 1);
  if (busy)
    return makeNarration(
      memberId(group, busy),
      fact,
      `Every partition needs a consumer, so ${busy.id} reads ${partitions(busy.assigned)}.`,
    );
  return makeNarration(`group:${group.id}`, fact, "Add or remove a consumer to trigger a rebalance.");
}
