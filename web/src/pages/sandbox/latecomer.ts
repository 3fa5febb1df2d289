// A group that begins to read a month later. It gets what retention has left.

import { telling, type Telling } from "../../cluster/incidents";
import type { GroupSpec } from "../../contract";
import { count, SECOND } from "../../words/format";
import { inTurn } from "../../world/change";
import type { Outcome, Player } from "../../world/player";
import { lastOf, type View } from "../../world/view";

/** A world's brokers look for old segments once a second. */
const RETENTION_US = 2 * SECOND;
const TOLD_US = 12 * SECOND;

export const LATECOMER_RECALL = { list: [{ kinds: ["days.skipped", "group.configured"] }], limit: 2 };

export const addLatecomer = (player: Player, spec: GroupSpec): Outcome =>
  inTurn(player.command({ type: "skip", days: 30 }), player.advance(RETENTION_US), player.command({ type: "add", what: "group", spec }));

/** The story for a while after the group has come, unless something is broken meanwhile. */
export function tellLatecomer({ recalled, state, t_us }: View): Telling | null {
  const [skip, last] = [lastOf(recalled, "days.skipped"), lastOf(recalled, "days.skipped", "group.configured", "fault.injected")];
  if (!skip || last?.kind !== "group.configured" || t_us - skip.t_us > TOLD_US) return null;
  const group = state.groups.find(({ id }) => id === last.d.spec.id);
  const topic = state.topics.find(({ id }) => id === group?.topic);
  if (!group || !topic) return null;
  const deleted = topic.partitions.reduce((sum, { start }) => sum + start, 0);
  return telling(
    `group:${group.id}`,
    `${count(skip.d.days, "day")} later, ${group.id} ${group.delivered > 0 ? `has read ${count(group.delivered, "record")}` : "begins to read"}.`,
    deleted > 0
      ? `It comes too late for ${count(deleted, "record")} that retention has deleted.`
      : "The log still starts at offset 0. No producer has to send anything again.",
  );
}
