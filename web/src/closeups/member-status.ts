// Status helpers and captions for a group and its members.

import type { Group, Member, PartitionMove } from "../contract";
import { sessionLeft } from "../marks/shapes";
import { count, duration, SECOND } from "../text/format";
import { faultCaption, isShuttingDown } from "../text/names";

/** How long the drawing and the narration show the partitions that a rebalance moved. */
export const MOVES_SHOWN_US = 6 * SECOND;

export const isRebalancing = ({ rebalance, state }: Group) => rebalance?.ended_us === null && state !== "Empty";

/** Returns the partitions that a recent rebalance moved, ignoring the initial rebalance at time 0. */
export const recentMoves = ({ rebalance }: Group, t_us: number): PartitionMove[] =>
  rebalance?.ended_us && t_us - rebalance.ended_us < MOVES_SHOWN_US ? rebalance.moved : [];

/** Whether the member has stopped but still owns partitions because its session has not expired. */
export const isSilentOwner = ({ state, assigned }: Member) => state === "dead" && assigned.length > 0;

const silence = ({ last_heartbeat_us }: Member, t_us: number) => t_us - (last_heartbeat_us ?? t_us);

export function memberRing(group: Group, member: Member, t_us: number): number {
  const isOut = member.state === "out" || (member.state === "dead" && member.assigned.length === 0);
  // Show a full ring while the member waits for its JoinGroup response, because its session cannot expire then.
  const isWaiting =
    ["paused", "joining"].includes(member.state) || (group.state === "PreparingRebalance" && member.state === "active");
  if (isWaiting && member.faults.length === 0) return 1;
  return isOut ? 0 : sessionLeft(t_us, member.last_heartbeat_us, group.session_us);
}

/** Returns the error caption for a consumer, or `null` if it is healthy. */
export function memberProblem(member: Member, t_us: number): string | null {
  if (isShuttingDown(member.faults, member.state !== "dead")) return "shutting down";
  const frozen_us = t_us - (member.faults.find(({ fault }) => fault === "freeze")?.since_us ?? t_us);
  const detail = isSilentOwner(member)
    ? `no heartbeat for ${duration(silence(member, t_us))}`
    : member.state === "out"
      ? "not a member"
      : frozen_us >= SECOND && `no poll for ${duration(frozen_us)}`;
  return [faultCaption(member.faults), detail].filter(Boolean).join(", ") || null;
}

/** Alternative captions for each member state, longest first. The states `active` and `out` have none. */
export const MEMBER_CAPTIONS: Record<Member["state"], string[]> = {
  active: [],
  out: [],
  dead: ["stopped"],
  joining: ["joining"],
  idle: ["idle: no partition assigned", "idle"],
  paused: ["paused for the rebalance", "paused"],
};

/** Returns alternative captions for a consumer, longest first, and whether they describe a fault. */
export function memberCaptions(member: Member, t_us: number) {
  const problem = memberProblem(member, t_us);
  const words = problem ? [problem, faultCaption(member.faults) ?? problem] : MEMBER_CAPTIONS[member.state];
  return { words, isFaulty: problem !== null };
}

/** Counts a group's consumers. Those that have stopped or left are still drawn, so they are counted separately. */
export function consumerCount({ members }: Group): string {
  const running = members.filter(({ state }) => state !== "dead").length;
  const all = count(members.length, "consumer");
  if (running < members.length) return `${running} of ${all} running`;
  const joined = members.filter(({ state }) => state !== "out").length;
  return joined < members.length ? `${joined} of ${all} in the group` : all;
}

/** Returns the name of the group's assignor, which is unknown for the live cluster. */
export const assignorOf = ({ config }: Group): string | undefined =>
  config["group.protocol"] === "consumer"
    ? config["group.remote.assignor"] || "uniform"
    : config["partition.assignment.strategy"];

/** Returns the protocol's term for a generation. KIP-848 calls it the group epoch. */
export const generationName = ({ config }: Group) =>
  config["group.protocol"] === "consumer" ? "group epoch" : "generation";

const PHASES: Record<string, string> = {
  Empty: "no members",
  PreparingRebalance: "rebalancing: waiting for all members to join",
  CompletingRebalance: "rebalancing: waiting for the assignment",
  Reconciling: "rebalancing: moving partitions",
};

/** Returns the `HeartbeatReceiver` props for the group's coordinator, except for its position. */
export function coordinatorOf(group: Group, highlight?: string | null) {
  const [id, isDown] = [`coordinator:${group.id}`, group.coordinator === null];
  const missed = group.members.find(isSilentOwner);
  const [host, timeout] = [`on Broker ${group.coordinator}`, `session timeout ${duration(group.session_us)}`];
  const place = `${host}, ${generationName(group)} ${group.gen}`;
  const phase = PHASES[group.state];
  const activity = phase ?? `${missed ? `no heartbeats from ${missed.id}` : "receiving heartbeats"}, ${timeout}`;
  const words = isDown
    ? ["unavailable"]
    : [`${place}, ${activity}`, ...(phase ? [phase, phase.replace(/:.*/, "")] : [`${host}, ${timeout}`, place, host])];
  return { id, name: "Group coordinator", words, isDown, isHighlighted: highlight === id };
}
