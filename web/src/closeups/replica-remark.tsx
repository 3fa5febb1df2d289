// The remark beside a replica's log. It explains why that log differs from those of the other replicas.

import { isUnderMinIsr, replicaLag } from "../cluster/entities";
import type { DamageStatus } from "../contract";
import { fit, textWidth } from "../marks/measure";
import { Ring } from "../marks/shapes";
import { lastOf, ofKind } from "../simulation/view";
import { count, duration, number, SECOND } from "../text/format";
import { brokerNames } from "../text/names";
import { LEO_WIDTH, type RowProps } from "./replica-layout";
import { behindFor, hasLostDisk, pendingReplicas, unreplicatedSpan } from "./replica-status";

/** How long a row keeps showing its remark about an event. */
const RECENT_EVENT_US = 5 * SECOND;

const DAMAGE_DETAILS: Record<DamageStatus, string> = {
  undetected: "not detected yet",
  repairing: "asking the other replicas",
  unrepairable: "no intact copy",
};

interface Remark {
  /** Alternative captions, longest first. */
  words: string[];
  /** A second line, which is omitted if it does not fit. */
  detail?: string;
  isBad?: boolean;
  /** The remaining fraction of `replica.lag.time.max.ms`. */
  left?: number;
}

export function remarkOn(row: RowProps): Remark | null {
  const { partition, replica, broker } = row;
  const alone = unreplicatedSpan(partition, replica, broker);
  if (alone && alone.lostTo > alone.from) return { words: ["acknowledged, then lost", "lost"], isBad: true };
  if (alone) return { words: ["not replicated", "unreplicated"], isBad: true };
  if (hasLostDisk(broker)) return { words: ["log lost with the disk", "log lost"], isBad: true };
  if (broker?.faults.some(({ fault }) => fault === "power_loss") && replicaLag(partition, replica) > 0)
    return { words: ["unflushed records lost", "unflushed, lost", "lost"], isBad: true };
  if (replica.damage) {
    const words = [`offset ${number(replica.damage.from)} is corrupt`, "corrupt"];
    return { words, detail: DAMAGE_DETAILS[replica.damage.status], isBad: true };
  }
  const source = lastOf(recentEvents(row), "log.repaired")?.d.source;
  if (source) return { words: [`repaired from Broker ${source}`, "repaired"], detail: "Ottla only" };
  return partition.leader === replica.id ? leaderRemark(row) : followerRemark(row);
}

const recentEvents = ({ past, t_us, part, replica }: RowProps) =>
  ofKind(past, "log.truncated", "log.deduplicated", "log.repaired", "isr.expanded").filter(
    (event) =>
      event.t_us > Math.max(0, t_us - RECENT_EVENT_US) && event.d.part === part && event.d.broker === replica.id,
  );

function leaderRemark(row: RowProps): Remark | null {
  const { topic, partition, replica, broker, tracked } = row;
  if (!broker?.is_running) return { words: ["leader until it is fenced", "leader"] };
  if (tracked && replica.tail.filter(({ rec }) => rec === tracked.rec).length > 1)
    return { words: ["appended twice", "twice"], isBad: true };
  const duplicate = lastOf(recentEvents(row), "log.deduplicated");
  if (duplicate)
    return { words: [`duplicate of offset ${duplicate.d.base}`, "retry ignored"], detail: "not appended again" };
  const waiting = partition.leo - partition.hw;
  const pending = pendingReplicas(partition).map(({ id }) => id);
  if (waiting > 0 && (pending.length > 0 || isUnderMinIsr(topic, partition))) {
    const detail = isUnderMinIsr(topic, partition)
      ? "the ISR is too small"
      : `not yet on ${pending.length <= 2 ? brokerNames(pending) : "all followers"}`;
    return { words: [count(waiting, "uncommitted record"), `${number(waiting)} pending`], detail };
  }
  const followers = partition.replicas.filter((other) => other !== replica);
  const unreplicated = partition.hw - Math.max(...followers.map(({ leo }) => leo ?? partition.hw));
  return followers.length > 0 && unreplicated > 0
    ? { words: [`${count(unreplicated, "record")} not replicated`, "not replicated", "unreplicated"], isBad: true }
    : null;
}

function followerRemark(row: RowProps): Remark | null {
  const { topic, partition, replica, t_us } = row;
  const recent = recentEvents(row);
  if (partition.isr.includes(replica.id)) {
    const behind_us = behindFor(partition, replica, t_us);
    if (behind_us === null) return lastOf(recent, "isr.expanded") ? { words: ["rejoined the ISR", "rejoined"] } : null;
    return {
      words: [`behind for ${duration(behind_us)} of ${duration(topic.lag_max_us)}`, duration(behind_us)],
      detail: "replica.lag.time.max.ms",
      left: 1 - behind_us / topic.lag_max_us,
    };
  }
  const truncated = lastOf(recent, "log.truncated")?.recs.length;
  if (truncated) return { words: [`truncated ${count(truncated, "record")}`, "truncated"] };
  const missing = replicaLag(partition, replica);
  return {
    words: ["not in the ISR", "not in ISR"],
    detail: partition.elr.includes(replica.id)
      ? "eligible leader (ELR)"
      : missing > 0
        ? `${count(missing, "record")} missing`
        : undefined,
  };
}

/**
 * Places a remark so that it does not cross the high watermark line: to the right of the strips or, in the compact
 * layout, below the strip on the side with more space.
 */
export function RemarkText(row: RowProps & { remark: Remark }) {
  const { partition, replica, axis, box, y, isSmall, remark } = row;
  const { words, detail = "", isBad, left } = remark;
  const [start, hw, end] = [axis.x(0), axis.x(partition.hw), axis.x(row.end)];
  // Unreplicated records lie to the right of the high watermark line, so put their remark on that side.
  const isAbove = isBad && (replica.leo ?? 0) > partition.hw;
  const [from, to] = !isSmall
    ? [end + 12, box.width - LEO_WIDTH + 8]
    : !isAbove && hw - start > box.width - hw
      ? [start, hw - 4]
      : [hw + 6, box.width - 4];
  const hasDetail = !isSmall && detail !== "" && textWidth(detail) <= to - from;
  const [x, middle] = [from + (left === undefined ? 0 : 18), isSmall ? y + 27 : hasDetail ? y - 8 : y];
  return (
    <>
      {left !== undefined && <Ring x={from + 6} y={middle} left={left} />}
      <text class={isBad ? "bad" : undefined} x={x} y={middle + 4}>
        {fit(words, to - x)}
      </text>
      {hasDetail && (
        <text x={from} y={middle + 20} data-word={left === undefined ? undefined : "replica.lag.time.max.ms"}>
          {detail}
        </text>
      )}
    </>
  );
}
