// Draws the traffic between replicas, and the network partitions that prevent it.

import { areSeparated, canReplicate } from "../cluster/entities";
import type { Cell, Event } from "../contract";
import { FLIGHT_MS, type Flight } from "../marks/flights";
import { fit, textWidth } from "../marks/measure";
import type { MessageRoute } from "../marks/messages";
import { cellPath } from "../marks/strip";
import { cellBox, cellMiddle } from "./cells";
import { producerPath } from "./replica-producer";
import { FOLLOWER_HEIGHT, LEADER_HEIGHT, type Layout, type Row } from "./replica-layout";

/** The height that a label between two rows needs. */
const LABEL_GAP = 16;
/** How far a broker's switches can reach above its box. */
const SWITCH_OVERHANG = 8;
const PARTITION_LABEL = "network partition";

/** Draws a line between adjacent brokers that cannot reach each other. */
export function NetworkPartitions({ rows, gap, ringX, right }: Layout) {
  const x = ringX + 16;
  const hasLabel = gap >= LABEL_GAP;
  return (
    <>
      {rows.map(({ broker, box }, index) => {
        const [above, y] = [rows[index - 1]?.broker, box.y - (gap + (hasLabel ? SWITCH_OVERHANG : 0)) / 2];
        if (!above?.is_running || !broker?.is_running || !areSeparated(above, broker)) return null;
        return (
          <>
            <path
              class="network-partition"
              d={`M${x + (hasLabel ? textWidth(PARTITION_LABEL) + 8 : 0)} ${y}H${right}`}
            />
            <text class="bad" x={x} y={y + 4}>
              {hasLabel && PARTITION_LABEL}
            </text>
          </>
        );
      })}
    </>
  );
}

/**
 * Draws the tracked record's path from the leader: a solid line to each follower that has the record, and a dotted line
 * to each in-sync follower that is about to fetch it. Followers that cannot fetch get no line.
 */
export function TrackedRecordPath(layout: Layout & { tracked: Cell; leader: Row }) {
  const { partition, rows, axis, isSmall, tracked, leader } = layout;
  const hasRecord = ({ replica }: Row) =>
    replica.tail.some(({ rec, offset }) => rec === tracked.rec && offset === tracked.offset);
  if (!axis.offsets.includes(tracked.offset) || !hasRecord(leader)) return null;
  const x = cellMiddle(axis, tracked.offset);
  const followers = rows.filter(
    (row) =>
      row !== leader &&
      canReplicate(leader.broker, row.broker) &&
      (hasRecord(row) || partition.isr.includes(row.replica.id)),
  );
  // In the compact layout, lines must not cross the remarks below the strips.
  const edge = (row: Row, side: number) =>
    row.y + (side * (isSmall && side > 0 ? row.box.height : row === leader ? LEADER_HEIGHT : FOLLOWER_HEIGHT)) / 2;
  return (
    <>
      {followers.map((row) => {
        const down = Math.sign(row.y - leader.y);
        const neighbor = rows[rows.indexOf(row) - down];
        // If another follower's row lies between the leader and this row, continue from that follower's line. If that
        // follower has no line, start at the leader and curve around the row in between.
        const from = neighbor && followers.includes(neighbor) ? neighbor : leader;
        const [start, end, bow] = [edge(from, down), edge(row, -down), from === neighbor ? 0 : axis.pitch * 0.85];
        const cell = cellBox({ axis, y: row.y, height: FOLLOWER_HEIGHT }, tracked.offset);
        return (
          <g data-word="Fetch" data-testid={`replicating-to-${row.replica.id}`}>
            <path
              class={hasRecord(row) ? "highlight" : "highlight-next"}
              d={`M${x} ${start}C${x + bow} ${start} ${x + bow} ${end} ${x} ${end}`}
            />
            {!hasRecord(row) && <path class="highlight-open" d={`${cellPath(cell, true)}z`} />}
          </g>
        );
      })}
      <RecordKey {...layout} x={x} />
    </>
  );
}

/** Labels the tracked record in the gap beside the leader's row, on the side away from the high watermark line. */
function RecordKey(layout: Layout & { tracked: Cell; leader: Row; x: number }) {
  const { partition, rows, gap, axis, right, tracked, leader, x } = layout;
  if (gap < LABEL_GAP || rows.length < 2) return null;
  const key = tracked.key ?? "";
  const isRight = tracked.offset >= partition.hw || textWidth(key, "strong") > x - axis.x(0) + 30;
  const labelX = isRight ? Math.max(x, axis.x(partition.hw)) + 10 : x - 10;
  const y = leader === rows.at(-1) ? leader.box.y - gap / 2 : leader.box.y + leader.box.height + gap / 2;
  return (
    <text class={`label strong now over-line${isRight ? "" : " end"}`} x={labelX} y={y + 4}>
      {isRight ? fit([key, ""], right - labelX, "strong") : key}
    </text>
  );
}

/** Returns the vertical path of a replication event, unless either broker has failed since the event. */
function replicationPath({ part, rows, tracked, axis }: Layout, event: Event) {
  if (event.kind !== "log.copied" || event.d.part !== part) return null;
  const [from, to] = [event.d.from, event.d.broker].map((id) => rows.find(({ replica }) => replica.id === id));
  if (!from || !to || !canReplicate(from.broker, to.broker)) return null;
  const isTracked = tracked && event.recs.some((rec) => rec === tracked.rec);
  return { x: cellMiddle(axis, isTracked ? tracked.offset : event.d.leo - 1), from: from.y, to: to.y, isTracked };
}

export const routeIn =
  (layout: Layout): MessageRoute =>
  (client, server, { api }) => {
    const { rows, leader, partition, axis, producer, group, ringX, bottom, footer, hide } = layout;
    const [from, to] = [client, server].map((id) => rows.find(({ replica }) => id === `broker:${replica.id}`));
    if (server.startsWith("ctrl:"))
      return from && !hide.includes("controlRoles") ? `M${ringX} ${from.y}V${footer}` : null;
    if (to && producer && client === `prod:${producer.id}`) return producerPath(layout, to);
    if (!to || to !== leader || api !== "Fetch") return null;
    if (group && client.startsWith(`cons:${group.id}/`)) return `M${axis.x(partition.hw) - 1} ${bottom + 12}V${to.y}`;
    const x = cellMiddle(axis, Math.max(0, partition.leo - 1));
    return from && canReplicate(from.broker, to.broker) ? `M${x} ${from.y}V${to.y}` : null;
  };

export function replicationFlight(layout: Layout, event: Event): Flight | null {
  const hop = replicationPath(layout, event);
  return (
    hop && {
      path: `M${hop.x} ${hop.from}V${hop.to}`,
      appearance: hop.isTracked ? "highlight" : "record",
      key: layout.tracked?.key,
    }
  );
}

/** Animates the follower's next fetch, which is how it acknowledges the replicated records. */
export function fetchFlight(layout: Layout, event: Event): Flight | null {
  const hop = replicationPath(layout, event);
  return hop && { path: `M${hop.x} ${hop.to}V${hop.from}`, appearance: "request", delay_ms: FLIGHT_MS };
}
