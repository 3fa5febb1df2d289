// Draws the tracked record's path through the cluster, and computes the animations for events.

import type { Event, EventOf } from "../contract";
import { FLIGHT_MS, type Flight } from "../marks/flights";
import { line, type Point } from "../marks/geometry";
import { keyClass } from "../marks/key";
import { fit, textWidth } from "../marks/measure";
import { cellPath, NUMBERS_HEIGHT } from "../marks/strip";
import { outputPath, readPath, writePath } from "./connections";
import { canReplicate } from "./entities";
import { commitPath, trackedCommit, type FooterLayout } from "./footer";
import type { Journey } from "./journey";
import type { Layer } from "./layer";
import { cellX, columnOf, NAMED_GAP, rowOf, type ClusterLayout, type Column, type Row } from "./layout";
import { replicaCaption } from "./matrix";
import { registryPath } from "./registry";

const pathOfRead = (layout: ClusterLayout, { d }: EventOf<"consumer.polled">) =>
  readPath(layout, d.from, `cons:${d.group}/${d.member}`, d.part);

/** Returns the SVG path of a write, which starts at a producer or at a stream processor's consumer. */
const pathOfWrite = (
  layout: ClusterLayout,
  { node, d }: { node: string; d: { prod: string } },
  broker: number | null,
) => (node.startsWith("cons:") ? outputPath(layout, node, broker) : writePath(layout, d.prod, broker));

export function TrackedRecordOverlay({ footer, ...layer }: Layer & { footer: FooterLayout }) {
  const { layout, journey, latestEvent, isInFlight } = layer;
  if (!journey) return null;
  const { request, acked, failed, stored, reads, redirected, isAwaitingRetry } = journey;
  const requestPath = request && pathOfWrite(layout, request, request.d.to);
  const arrival = requestPath && !isInFlight && !stored && !failed && !isAwaitingRetry && rowOf(layout, request.d.to);
  const commit = trackedCommit(layer);
  const committed = commit && commitPath(layout, footer, commit.group, commit.member);
  return (
    <g aria-hidden="true">
      {requestPath && !acked && !failed && !(isAwaitingRetry && redirected) && (
        <path class="highlight" d={requestPath} />
      )}
      {isAwaitingRetry && redirected && (
        <path class="highlight-next" d={pathOfWrite(layout, redirected, redirected.d.to)} />
      )}
      {arrival && (
        <g class={latestEvent?.kind === "producer.request" ? "after-flight" : ""}>
          <Token x={arrival.box.x} y={arrival.y} journey={journey} />
          {!layout.isStacked && (
            <Name layout={layout} x={arrival.box.x + 15} y={gapAt(layout, arrival)} name={journey.name} />
          )}
        </g>
      )}
      {layout.columns.map((column) => (
        <ReplicaLinks {...layer} column={column} journey={journey} />
      ))}
      {(committed ? reads.slice(-1) : reads).map((read) => (
        <path class="highlight" d={pathOfRead(layout, read)} />
      ))}
      {committed && <path class="highlight" data-word="Committed offset" d={`${committed}m-5-4.5 5 4.5-5 4.5`} />}
    </g>
  );
}

const Token = ({ x, y, journey }: Point & { journey: Journey }) => (
  <g class="tracked">
    <rect class={`token ${keyClass(journey.sent?.d.key)}`} x={x - 7} y={y - 7} width={14} height={14} rx={2.5} />
  </g>
);

/** Returns the vertical center of the gap above or below a row. */
function gapAt({ rows, rowGap }: ClusterLayout, row: Row, isAbove = rows.length > 1 && row === rows.at(-1)): number {
  return isAbove ? row.box.y - rowGap / 2 : row.box.y + row.box.height + rowGap / 2;
}

/** Draws the record's key between two rows, on the side of `x` that is free of lines: left, or right if stacked. */
function Name({ layout: { matrix, rowGap, isStacked }, x, y, name }: Point & { layout: ClusterLayout; name: string }) {
  if (rowGap < NAMED_GAP || y > matrix.y + matrix.height) return null;
  const text = fit(name, 120, "strong");
  const width = textWidth(text, "strong") + 14;
  const isLeft = isStacked ? x + width > matrix.x + matrix.width : x - width > matrix.x + 24;
  return (
    <text class={`label strong now ${isLeft ? "end" : ""}`} x={x + (isLeft ? -14 : 14)} y={y + 4.5}>
      {text}
    </text>
  );
}

/**
 * Draws a solid line from the leader's cell to each replica that has the record, and a dotted line to each in-sync
 * follower that is about to fetch it. No line leads to or from a broker that cannot replicate.
 */
function ReplicaLinks({
  layout,
  column,
  journey,
  latestEvent,
  isInFlight,
}: Layer & { column: Column; journey: Journey }) {
  const { partition } = column;
  const cellOn = (broker: number | null) =>
    partition.replicas.find(({ id }) => id === broker)?.tail.find(({ rec }) => rec === journey.rec);
  const [cell, leader] = [cellOn(partition.leader), rowOf(layout, partition.leader)];
  if (!cell || !leader || cell.offset < column.first) return null;
  const x = cellX(layout, column, cell.offset);
  const linked = layout.rows.filter(
    ({ broker }) => canReplicate(leader.broker, broker) && (cellOn(broker.id) || partition.isr.includes(broker.id)),
  );
  const pending = linked.filter(({ broker }) => !cellOn(broker.id));
  const next = pending.at(-1);
  const y = next ? gapAt(layout, next, next.y > leader.y) : gapAt(layout, leader);
  const openCell = { x: x - layout.pitch / 2 + 1, width: layout.pitch - 2.5, height: layout.followerHeight - 1 };
  return (
    <>
      {linked.map((upper, index) => {
        const lower = linked[index + 1];
        const isPending = lower && pending.includes(upper.y < leader.y ? upper : lower);
        return (
          lower && (
            <path class={isPending ? "highlight-next" : "highlight"} d={linkPath(layout, column, x, upper, lower)} />
          )
        );
      })}
      {pending.map((row) => (
        <path class="highlight-open" d={`${cellPath({ ...openCell, y: row.y - openCell.height / 2 }, true)}z`} />
      ))}
      <g key={pending.length} class={latestEvent?.kind === "log.copied" ? "after-flight" : ""}>
        {next && !isInFlight && layout.rowGap >= NAMED_GAP && <Token x={x} y={y} journey={journey} />}
        <Name layout={layout} x={x} y={y} name={journey.name} />
      </g>
    </>
  );
}

/** Returns a vertical line between two replicas. It avoids the upper caption and any replica in between. */
function linkPath(layout: ClusterLayout, column: Column, x: number, upper: Row, lower: Row): string {
  const { replicas, leader } = column.partition;
  const replicaOn = ({ broker }: Row) => replicas.find(({ id }) => id === broker.id);
  const half = ({ broker }: Row) => (broker.id === leader ? layout.leaderHeight : layout.followerHeight) / 2;
  const above = replicaOn(upper);
  const isOnCaption = above && x < column.x + textWidth(replicaCaption(layout, column, above)) + 3;
  const isBlocked = layout.rows.some((row) => upper.y < row.y && row.y < lower.y && replicaOn(row));
  const detour = `V${gapAt(layout, upper, false)}H${column.x + layout.columnWidth - 5}V${gapAt(layout, lower, true)}H${x}`;
  const top = upper.y + (isOnCaption ? layout.captionDrop + 4 : half(upper));
  const numbers = layout.isNumbered && lower.broker.id === leader ? NUMBERS_HEIGHT : 0;
  return `M${x} ${top}${isBlocked ? detour : ""}V${lower.y - half(lower) - numbers}`;
}

/** Returns the tracked record's cells on the leader and on the follower, if `event` replicates that record. */
function replicationPath(event: Event, { layout, journey }: Layer) {
  if (event.kind !== "log.copied" || !journey || !event.recs.includes(journey.rec)) return null;
  const column = columnOf(layout, event.d.part);
  const [from, to] = [rowOf(layout, column?.partition.leader), rowOf(layout, event.d.broker)];
  if (!column || !from || !to || !canReplicate(from.broker, to.broker)) return null;
  const x = cellX(layout, column, event.d.base + event.recs.indexOf(journey.rec));
  return { leader: { x, y: from.y }, follower: { x, y: to.y } };
}

/** Animates the follower's next fetch, which acknowledges the replicated record. */
export function fetchOf(event: Event, layer: Layer): Flight | null {
  const hop = replicationPath(event, layer);
  return hop && { path: line(hop.follower, hop.leader), appearance: "request", delay_ms: FLIGHT_MS };
}

export function flightOf(event: Event, layer: Layer, footer: FooterLayout): Flight | null {
  const { layout, journey } = layer;
  const isTracked = journey !== null && event.recs.includes(journey.rec);
  const key = journey?.sent?.d.key;
  const along = (path: string | undefined, appearance: Flight["appearance"], delay_ms = 0): Flight | null => {
    if (!path) return null;
    return isTracked ? { path, appearance, key } : { path, delay_ms };
  };
  switch (event.kind) {
    case "producer.request":
      return along(pathOfWrite(layout, event, event.d.to), "highlight");
    case "producer.acked":
      return isTracked && event.d.base_offset !== null
        ? along(pathOfWrite(layout, event, event.d.from), "response")
        : null;
    // Consumers fetch within milliseconds. Delay the read animation so that the record visibly reaches the broker
    // first.
    case "consumer.polled":
      return along(pathOfRead(layout, event), "highlight", FLIGHT_MS);
    case "commit.requested":
      return isTracked ? along(commitPath(layout, footer, event.d.group, event.d.member), "highlight") : null;
    case "schema.requested": {
      const path = registryPath(layer, footer.registry, event.node);
      return path ? { path, appearance: "request" } : null;
    }
    case "log.copied": {
      const hop = replicationPath(event, layer);
      return hop && { path: line(hop.leader, hop.follower), appearance: "highlight", key };
    }
    default:
      return null;
  }
}
