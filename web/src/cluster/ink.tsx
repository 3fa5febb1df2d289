// The way of the told record through the picture, and what flies.

import type { Event } from "../contract";
import { FLIGHT_MS, type Flight } from "../marks/flights";
import { line } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { cellPath } from "../marks/strip";
import type { Journey } from "./journey";
import type { Layer } from "./layer";
import { FOLLOWER_HEIGHT, LEADER_HEIGHT, replicaCaption } from "./matrix";
import { cellX, columnOf, readPath, rowOf, writePath, type Column, type Plan, type Row } from "./plan";

type Read = Journey["reads"][number];

const pathOfRead = (plan: Plan, { d }: Read) =>
  readPath(plan, d.from, { id: d.group, topic: columnOf(plan, d.part)?.topic.id ?? "" }, d.member);

export function RecordInk({ plan, journey, fresh }: Layer) {
  if (!journey) return null;
  const { request, acked, failed, stored, reads, redirected, isTurnedAway } = journey;
  const arrival = request && !stored && !failed && !isTurnedAway && rowOf(plan, request.d.to);
  return (
    <g aria-hidden="true">
      {request && !acked && !failed && !(isTurnedAway && redirected) && (
        <path class="told" d={writePath(plan, request.d.prod, request.d.to)} />
      )}
      {isTurnedAway && redirected && <path class="told-next" d={writePath(plan, redirected.d.prod, redirected.d.to)} />}
      {arrival && (
        <g class={fresh?.kind === "producer.request" ? "after-flight" : ""}>
          <Token x={arrival.box.x} y={arrival.y} />
          <Name plan={plan} x={arrival.box.x + 20} y={gapAt(plan, arrival)} name={plan.isStacked ? "" : journey.name} />
        </g>
      )}
      {plan.columns.map((column) => (
        <Copies plan={plan} column={column} journey={journey} fresh={fresh} />
      ))}
      {reads.map((read) => (
        <path class="told" d={pathOfRead(plan, read)} />
      ))}
    </g>
  );
}

const Token = ({ x, y }: { x: number; y: number }) => <rect class="told-fill" x={x - 7.5} y={y - 7.5} width={15} height={15} rx={2.5} />;

/** The middle of the gap above or below a row. */
function gapAt({ rows, rowGap }: Plan, row: Row, isAbove = rows.length > 1 && row === rows.at(-1)): number {
  return isAbove ? row.box.y - rowGap / 2 : row.box.y + row.box.height + rowGap / 2;
}

/** The record's key, in a gap between rows, on the side of `x` that has room. */
function Name({ plan: { matrix, rowGap }, x, y, name }: { plan: Plan; x: number; y: number; name: string }) {
  if (rowGap < 20 || y > matrix.y + matrix.height) return null;
  const text = fit(name, 120, "strong");
  const isLeft = x + 16 + textWidth(text, "strong") > matrix.x + matrix.width;
  return (
    <text class={`label strong now ${isLeft ? "end" : ""}`} x={x + (isLeft ? -16 : 16)} y={y + 5}>
      {text}
    </text>
  );
}

/** From the leader's cell up and down: a line to each copy, and dots to each in-sync follower that still lacks it. */
function Copies({ plan, column, journey, fresh }: { plan: Plan; column: Column; journey: Journey; fresh?: Event }) {
  const { partition } = column;
  const cellOn = (broker: number | null) => partition.replicas.find(({ id }) => id === broker)?.tail.find(({ rec }) => rec === journey.rec);
  const [cell, leader] = [cellOn(partition.leader), rowOf(plan, partition.leader)];
  if (!cell || !leader || cell.offset < column.first) return null;
  const x = cellX(plan, column, cell.offset);
  const holders = plan.rows.filter(({ broker }) => cellOn(broker.id));
  const awaited = plan.rows.filter((row) => partition.isr.includes(row.broker.id) && !holders.includes(row));
  const next = awaited.at(-1);
  const y = next ? gapAt(plan, next, next.y > leader.y) : gapAt(plan, leader);
  return (
    <>
      {joining(plan, column, x, [...holders, ...awaited]).map(({ path, upper, lower }) => (
        <path class={awaited.includes(upper.y < leader.y ? upper : lower) ? "told-next" : "told"} d={path} />
      ))}
      {awaited.map((row) => (
        <path
          class="told-open"
          d={`${cellPath({ x: x - plan.pitch / 2 + 1, y: row.y - 8.5, width: plan.pitch - 2.5, height: 17 }, true)}z`}
        />
      ))}
      <g key={holders.length} class={fresh?.kind === "log.copied" ? "after-flight" : ""}>
        {next && plan.rowGap >= 20 && <Token x={x} y={y} />}
        <Name plan={plan} x={x} y={y} name={journey.name} />
      </g>
    </>
  );
}

/** The pieces of an upright line from the first of some rows to the last. They leave out strips, and captions in their way. */
function joining(plan: Plan, column: Column, x: number, some: Row[]) {
  const ys = some.map(({ y }) => y);
  const stops = plan.rows.flatMap((row) => {
    const { broker, y } = row;
    const replica = column.partition.replicas.find(({ id }) => id === broker.id);
    if (!replica || y < Math.min(...ys) || y > Math.max(...ys)) return [];
    const half = (broker.id === column.partition.leader ? LEADER_HEIGHT : FOLLOWER_HEIGHT) / 2;
    const isOnCaption = x < column.x + textWidth(replicaCaption(plan, column, replica)) + 3;
    return [{ row, top: y - half, bottom: y + (isOnCaption ? 37 : half) }];
  });
  return stops.flatMap(({ row, bottom }, index) => {
    const next = stops[index + 1];
    return next ? { path: `M${x} ${bottom}V${next.top}`, upper: row, lower: next.row } : [];
  });
}

/** The way of the told record from the leader's cell to a follower's, if this event is its copy. */
function copyWay(event: Event, { plan, journey }: Layer) {
  if (event.kind !== "log.copied" || !journey || !event.recs.includes(journey.rec)) return null;
  const column = columnOf(plan, event.d.part);
  const [from, to] = [rowOf(plan, column?.partition.leader), rowOf(plan, event.d.broker)];
  if (!column || !from || !to) return null;
  const x = cellX(plan, column, event.d.base + event.recs.indexOf(journey.rec));
  return { leader: { x, y: from.y }, follower: { x, y: to.y } };
}

/** The follower's next fetch, by which the leader learns of the copy. */
export function fetchOf(event: Event, layer: Layer): Flight | null {
  const way = copyWay(event, layer);
  return way && { path: line(way.follower, way.leader), look: "request", delay_ms: FLIGHT_MS };
}

export function flightOf(event: Event, layer: Layer): Flight | null {
  const { plan, journey } = layer;
  const isTold = journey !== null && event.recs.includes(journey.rec);
  const along = (path: string | undefined, look: Flight["look"], delay_ms = 0): Flight | null => {
    if (!path) return null;
    return isTold ? { path, look } : { path, count: event.recs.length, delay_ms };
  };
  switch (event.kind) {
    case "producer.request":
      return along(writePath(plan, event.d.prod, event.d.to), "told");
    case "producer.acked":
      return isTold && event.d.base_offset !== null ? along(writePath(plan, event.d.prod, event.d.from), "answer") : null;
    // A record is read within milliseconds, but must be seen to arrive before it leaves.
    case "consumer.polled":
      return along(pathOfRead(plan, event), "told", FLIGHT_MS);
    case "log.copied": {
      const way = copyWay(event, layer);
      return way && { path: line(way.leader, way.follower), look: "told" };
    }
    default:
      return null;
  }
}
