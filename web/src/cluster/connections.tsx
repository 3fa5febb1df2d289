// The lines between clients and brokers. A path is `undefined` if either end is down or isolated, so that neither a
// line nor an animation suggests traffic that cannot flow.

import type { ActiveFault, Id, Part } from "../contract";
import { curve } from "../marks/geometry";
import { DisconnectMark } from "../marks/shapes";
import { endsProcess } from "../text/names";
import { assigneesOf, isCutOff, memberId } from "./entities";
import type { Layer } from "./layer";
import { columnOf, rowOf, type ClusterLayout } from "./layout";

/**
 * At this rate (records per second) and above, there are too many records to animate them all. The drawing then shows a
 * thicker line and the rate.
 */
export const BUSY_RATE = 20;
/** A stream processor's output line ends this far below the lines on which consumers read from the same broker. */
const OUTPUT_DROP = 14;
/** A producer's lines start after the switch that cuts them. */
const SWITCH_WIDTH = 11;

export const isOnline = (faults: ActiveFault[]) => !faults.some(({ fault }) => endsProcess(fault)) && !isCutOff(faults);
const hasCut = (faults: ActiveFault[]) => faults.some(({ fault }) => fault === "cut" || fault === "deaf");

function reachableRow(layout: ClusterLayout, broker: number | null) {
  const row = rowOf(layout, broker);
  return row?.broker.is_running && !isCutOff(row.broker.faults, "clients") ? row : undefined;
}

/**
 * Returns the point where a running consumer's lines end. A group of the live cluster is drawn once for each topic that
 * it consumes, and `topic` selects among these drawings.
 */
export function consumerPort({ groups }: ClusterLayout, id: Id, topic?: string) {
  for (const { group, members, x } of groups) {
    const place = members.find(({ member }) => memberId(group, member) === id);
    if (
      place &&
      (topic ?? group.topic) === group.topic &&
      place.member.state !== "dead" &&
      isOnline(place.member.faults)
    )
      return { x, y: place.y };
  }
  return undefined;
}

/** Returns the SVG path from a producer to a broker. In the stacked layout it runs down the left margin. */
export function writePath(layout: ClusterLayout, producer: string, broker: number | null): string | undefined {
  const [from, to] = [layout.producers.find((place) => place.producer.id === producer), reachableRow(layout, broker)];
  if (!from || !to || !isOnline(from.producer.faults)) return undefined;
  if (!layout.isStacked) return curve({ x: from.x + from.width + SWITCH_WIDTH, y: from.y }, { x: to.box.x, y: to.y });
  const start = from.x === 0 ? `M-4 ${from.y - 6}` : `M${from.x + 24} ${from.y + 39}H-4`;
  return `${start}q-6 0-6 10V${to.y - 10}q0 10 10 10`;
}

/** Returns the SVG path between a broker and a consumer. In the stacked layout it runs beside the column. */
export function readPath(
  layout: ClusterLayout,
  broker: number | null,
  consumer: Id,
  part: Part,
  direction: "to the consumer" | "to the broker" = "to the consumer",
): string | undefined {
  const [row, column] = [reachableRow(layout, broker), columnOf(layout, part)];
  if (!row || !column) return undefined;
  const ordered = <T,>(atBroker: T, atConsumer: T): [T, T] =>
    direction === "to the broker" ? [atConsumer, atBroker] : [atBroker, atConsumer];
  if (layout.isStacked) {
    const place = layout.groups.find(({ group }) => group.members.some((it) => memberId(group, it) === consumer));
    const [from, to] = ordered(row.y, (place?.y ?? 0) + 14);
    return place && `M${column.x - 1} ${from}h-4V${to}h4`;
  }
  const port = consumerPort(layout, consumer, column.topic.id);
  return port && curve(...ordered({ x: row.box.x + row.box.width, y: row.y }, port));
}

/** Returns the SVG path from a stream processor to a broker, or `undefined` in the stacked layout. */
export function outputPath(layout: ClusterLayout, consumer: Id, broker: number | null): string | undefined {
  const [from, to] = [consumerPort(layout, consumer), reachableRow(layout, broker)];
  return from && to && `${curve(from, { x: to.box.x + to.box.width + 7, y: to.y + OUTPUT_DROP })}h-6`;
}

export function ConnectionLines({ layout }: Layer) {
  const once = (paths: (string | undefined)[]) => [...new Set(paths)].join("");
  const columnsOf = (topic: string | null) => layout.columns.filter((column) => column.topic.id === topic);
  const reads = layout.groups.flatMap(({ group }) =>
    group.offsets.flatMap((offsets) =>
      assigneesOf(group, offsets).map((member) => {
        const [part, consumer] = [`${group.topic}/${offsets.id}`, `cons:${group.id}/${member}`];
        const leader = columnOf(layout, part)?.partition.leader ?? null;
        return readPath(layout, offsets.from, consumer, part) ?? readPath(layout, leader, consumer, part);
      }),
    ),
  );
  const outputs = layout.groups.flatMap(({ group }) =>
    group.members.flatMap((member) =>
      columnsOf(group.output).map(({ partition }) => {
        const path = outputPath(layout, memberId(group, member), partition.leader);
        return path && `${path}m5-4-5 4 5 4`;
      }),
    ),
  );
  return (
    <>
      {layout.producers.map(({ producer, x, y, width }) => {
        // Draw the line to the broker that a pending batch was sent to, even if the leader has changed since.
        const writes = columnsOf(producer.topic).map(({ part, partition }) =>
          writePath(layout, producer.id, producer.batches.find((batch) => batch.part === part)?.to ?? partition.leader),
        );
        return (
          <>
            <path
              class="thread"
              d={once(writes)}
              stroke-width={producer.rate >= 4 * BUSY_RATE ? 4 : producer.rate >= BUSY_RATE ? 2 : 1}
            />
            {hasCut(producer.faults) && <DisconnectMark x={x + width + 4} y={y} />}
          </>
        );
      })}
      <path class="thread" d={once(reads)} />
      <path class="bracket" data-word="Stream processor" d={once(outputs)} />
      {layout.groups.flatMap(({ members, x }) =>
        members.map(({ member, y }) => hasCut(member.faults) && <DisconnectMark x={x - 4} y={y} />),
      )}
      {layout.rows.map(
        ({ broker, box, y }) =>
          hasCut(broker.faults.filter(({ from }) => ["all", "clients"].includes(from ?? "all"))) && (
            <>
              <DisconnectMark x={box.x - 6} y={y} />
              <DisconnectMark x={box.x + box.width + 6} y={y} />
            </>
          ),
      )}
    </>
  );
}
