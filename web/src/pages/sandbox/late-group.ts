// A group that starts consuming a month later and receives only the records that retention has kept.

import { makeNarration, type Narration } from "../../cluster/incidents";
import type { GroupSpec } from "../../contract";
import { count, SECOND } from "../../text/format";
import { firstError } from "../../simulation/change";
import type { ActionResult, Player } from "../../simulation/player";
import { lastOf, type View } from "../../simulation/view";

/** How long to wait for retention to delete records. Simulated brokers check retention once per second. */
const RETENTION_US = 2 * SECOND;
const NARRATED_US = 12 * SECOND;

export const LATE_GROUP_HISTORY = { list: [{ kinds: ["days.skipped", "group.configured"] }], limit: 2 };

export const addLateGroup = (player: Player, spec: GroupSpec): ActionResult =>
  firstError(
    player.command({ type: "skip", days: 30 }),
    player.advance(RETENTION_US),
    player.command({ type: "add", what: "group", spec }),
  );

/** Narrates the late group for a while after it is added. Injecting a fault ends this narration. */
export function narrateLateGroup({ pastEvents, state, t_us }: View): Narration | null {
  const [skip, last] = [
    lastOf(pastEvents, "days.skipped"),
    lastOf(pastEvents, "days.skipped", "group.configured", "fault.injected"),
  ];
  if (!skip || last?.kind !== "group.configured" || t_us - skip.t_us > NARRATED_US) return null;
  const group = state.groups.find(({ id }) => id === last.d.spec.id);
  const topic = state.topics.find(({ id }) => id === group?.topic);
  if (!group || !topic) return null;
  const deleted = topic.partitions.reduce((sum, { start }) => sum + start, 0);
  return makeNarration(
    `group:${group.id}`,
    `${count(skip.d.days, "day")} later, ${group.id} ${group.delivered > 0 ? `has read ${count(group.delivered, "record")}` : "has not read any records"}.`,
    deleted > 0
      ? `Retention has already deleted ${count(deleted, "record")}.`
      : "The log still starts at offset 0, so the whole history is available.",
  );
}
