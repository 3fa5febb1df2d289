import type { Cell, Group, Partition, Producer } from "../contract";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { Flights } from "../marks/flights";
import { curve, range } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Messages } from "../marks/messages";
import { Strip } from "../marks/strip";
import { count, number } from "../text/format";
import { faultCaption, partitionOf, splitId } from "../text/names";
import { lastOf } from "../simulation/view";
import type { DrawingProps } from "./figure";

interface LogsProps extends DrawingProps {
  /** Shows the partitioner's calculation for the latest record. */
  showsFormula?: boolean;
  showsSegments?: boolean;
}

/** The position of a log's leftmost cell, whose offset is `first`. */
interface Place {
  x: number;
  y: number;
  pitch: number;
  first: number;
}

/** The number of cells in view. A longer log scrolls. */
const CELLS = 9;
const ROW = 82;
const GROUP_ROW = 26;

/**
 * Draws the ends of the logs, with the producer to their left (above them on narrow screens) and each group's
 * committed offset below.
 */
export function Logs(props: LogsProps) {
  return <Sized>{(width) => <Picture {...props} width={width} />}</Sized>;
}

function Picture({ moment, highlight, width, showsFormula, showsSegments }: LogsProps & { width: number }) {
  const { topics, producers, groups } = moment.state;
  const partitions = topics[0]?.partitions ?? [];
  const unstored = lastOf([moment.event], "producer.partitioned", "producer.batched", "producer.request");
  const bound = unstored && partitionOf(unstored.d.part);
  const appended = partitions.flatMap(({ replicas }) => replicas.flatMap(({ tail }) => tail.map(({ rec }) => rec)));
  const isNarrow = width < 520;
  const [x, top] = isNarrow ? [28, 76] : [184, 38];
  const place = (id: number): Place => ({
    x,
    y: top + id * ROW,
    pitch: Math.floor((width - x) / CELLS),
    first: Math.max(0, (partitions[id]?.leo ?? 0) + Number(id === bound) - CELLS),
  });
  const places = partitions.map(({ id }) => place(id));
  const bottom = place(partitions.length - 1).y + 36 + (showsSegments ? 26 : 0);
  const height = bottom + groups.length * GROUP_ROW + (showsFormula ? 50 : 0);
  return (
    <Drawing width={width} height={height} label="The logs of the topic orders">
      {producers.map((producer) => (
        <ProducerLabel
          producer={producer}
          appended={appended}
          places={places}
          isNarrow={isNarrow}
          highlight={highlight}
        />
      ))}
      {partitions.map((partition) => (
        <>
          <Log partition={partition} {...place(partition.id)} highlight={highlight} isAlone={partitions.length === 1} />
          {partition.id === bound && <NextCell offset={partition.leo} {...place(partition.id)} />}
          {showsSegments && <Segments partition={partition} {...place(partition.id)} />}
        </>
      ))}
      {groups.map((group, row) => (
        <CommittedOffset
          group={group}
          {...place(0)}
          y={bottom + 6 + row * GROUP_ROW}
          reach={row === 0 ? bottom - top - 10 : 0}
          isHighlighted={highlight === `group:${group.id}`}
        />
      ))}
      {showsFormula && <PartitionFormula moment={moment} x={isNarrow ? 0 : x} y={height - 24} />}
      <Messages
        view={moment}
        rec={moment.rec}
        route={(_, server, { api }) => {
          const batch = producers[0]?.batches.find(({ to }) => `broker:${to}` === server);
          return batch && api === "Produce" ? pathTo(places, partitionOf(batch.part), isNarrow) : null;
        }}
      />
      <Flights
        view={moment}
        route={({ kind, d }) =>
          (kind === "producer.request" || kind === "producer.acked") && d.prod === producers[0]?.id
            ? {
                path: pathTo(places, partitionOf(d.part), isNarrow),
                appearance: kind === "producer.request" ? "highlight" : "response",
              }
            : null
        }
      />
    </Drawing>
  );
}

const producerY = (places: Place[], isNarrow: boolean) =>
  isNarrow ? 12 : places.reduce((sum, { y }) => sum + y, 0) / places.length;

/** Returns the path from the producer to a partition. */
function pathTo(places: Place[], id: number, isNarrow: boolean): string {
  const { x = 0, y = 0 } = places[id] ?? {};
  return isNarrow ? `M6 26V${y - 12}q0 12 12 12h6` : curve({ x: 108, y: producerY(places, isNarrow) }, { x: x - 8, y });
}

function ProducerLabel({
  producer,
  appended,
  places,
  isNarrow,
  highlight,
}: {
  producer: Producer;
  /** The records that have been appended. They are no longer drawn as in flight, even if their ack is pending. */
  appended: Cell["rec"][];
  places: Place[];
  isNarrow: boolean;
  highlight: string | null;
}) {
  const y = producerY(places, isNarrow);
  const batch = producer.batches[0];
  const openTo = batch?.to == null ? null : partitionOf(batch.part);
  const fault = faultCaption(producer.faults);
  const note = isNarrow ? { x: 84, y: y + 5 } : { x: 0, y: y + 23 };
  return (
    <>
      {places.map((_, id) => (
        <path class={id === openTo ? "highlight" : "thread"} d={pathTo(places, id, isNarrow)} />
      ))}
      <text class={highlight === `prod:${producer.id}` ? "name now" : "name"} y={y + 5}>
        {producer.id}
      </text>
      <text class={fault ? "bad" : batch && "now"} {...note}>
        {fault ?? (!batch ? "producer" : openTo === null ? "not sent yet" : "awaiting ack")}
      </text>
      {batch?.recs.map((rec, index) => {
        const to = places[openTo ?? -1];
        if (to && appended.includes(rec)) return null;
        const at = to
          ? { x: to.x - (isNarrow ? 29 : 26), y: to.y - (isNarrow ? 22 : 0) }
          : { x: isNarrow ? 210 : 86, y };
        return <rect class="highlight-fill" x={at.x + index * 16} y={at.y - 7.5} width={15} height={15} rx={2.5} />;
      })}
    </>
  );
}

function Log({
  partition,
  x,
  y,
  pitch,
  first,
  highlight,
  isAlone,
}: Place & { partition: Partition; highlight: string | null; isAlone: boolean }) {
  const { id, start, leo, hw, leader, replicas } = partition;
  const cells = replicas.find((replica) => replica.id === leader)?.tail ?? [];
  const isHighlighted = highlight === `part:orders/${id}` || splitId(highlight ?? "")[0] === "topic";
  const highlighted = cells
    .filter(({ rec, key }) => isHighlighted || highlight === `rec:${rec}` || highlight === `key:${key}`)
    .map(({ offset }) => offset);
  const name = isAlone ? "orders" : `P${id}`;
  const host = leader === null ? "is offline" : `on Broker ${leader}`;
  const deleted = (start - first) * pitch;
  return (
    <Selectable
      id={`part:orders/${id}`}
      label={`${name} ${host}, ${count(leo - start, "record")}`}
      box={{ x: x - 6, y: y - 38, width: CELLS * pitch + 8, height: 74 }}
    >
      <text x={x} y={y - 24}>
        <tspan class={isHighlighted ? "label strong now" : "label strong"}>{name}</tspan> {host}
        {`, log end offset ${leo}`}
      </text>
      {deleted > 0 && (
        <>
          <path class="late" d={`M${x} ${y - 13.5}h${deleted - 4}M${x} ${y + 13.5}h${deleted - 4}`} />
          <text class="mid" x={x + deleted / 2} y={y + 4}>
            deleted
          </text>
        </>
      )}
      <Strip
        x={x}
        y={y}
        pitch={pitch}
        height={32}
        first={first}
        start={start}
        end={leo}
        hw={hw}
        highlight={highlighted}
        cells={cells}
        isLeader
      />
      {range(first, leo).map((offset) => (
        <text
          class={highlighted.includes(offset) ? "mid now" : "mid"}
          x={x + (offset - first + 0.5) * pitch - 1}
          y={y + 31}
        >
          {offset}
        </text>
      ))}
    </Selectable>
  );
}

/** Marks the cell where the in-flight record will be appended. */
function NextCell({ offset, x, y, pitch, first }: Place & { offset: number }) {
  return (
    <rect
      class="highlight-open"
      x={x + (offset - first) * pitch + 1}
      y={y - 13}
      width={pitch - 4}
      height={26}
      rx={2.5}
    />
  );
}

function Segments({ partition: { replicas, leo }, x, y, pitch, first }: Place & { partition: Partition }) {
  const bases = replicas[0]?.segments.filter((base) => base < leo) ?? [];
  return bases.map((base, index) => {
    const [from, to] = [Math.max(base, first), bases[index + 1] ?? leo];
    if (to <= from) return null;
    const [left, right] = [x + (from - first) * pitch + 2, x + (to - first) * pitch - 4];
    return (
      <>
        <path class="bracket" d={`M${left} ${y + 32}v5.5H${right}v-5.5`} />
        <text class="mid" x={(left + right) / 2} y={y + 53}>
          {fit(["segment", ""], right - left + 4)}
        </text>
      </>
    );
  });
}

/**
 * Draws a group's committed offset. `reach` is the length of the line up to the log. Only the first row has a line,
 * because a line from a lower row would cross the labels above that row.
 */
function CommittedOffset({
  group,
  x,
  y,
  pitch,
  first,
  reach,
  isHighlighted,
}: Place & { group: Group; reach: number; isHighlighted: boolean }) {
  const committed = group.offsets[0]?.committed;
  const offset = Math.max(0, (committed ?? 0) - first);
  const at = x + offset * pitch - 1;
  const fault = faultCaption(group.members[0]?.faults ?? []);
  const isRight = offset > CELLS / 2;
  const progress = committed == null ? "no committed offset" : `committed offset ${committed}`;
  const textSpace = (isRight ? at : (CELLS - offset) * pitch) - textWidth(group.id, "strong") - 16;
  return (
    <>
      <path class="pulse" d={`M${at} ${y}v${-reach}`} />
      <path class={isHighlighted ? "highlight-fill" : "committed"} d={`M${at} ${y}l6 9h-12z`} />
      <text class={isRight ? "end" : undefined} x={at + (isRight ? -12 : 12)} y={y + 9}>
        <tspan class={isHighlighted ? "label strong now" : "label strong"}>{group.id}</tspan>{" "}
        {fault ? <tspan class="bad">{fault}</tspan> : fit([`consumer group, ${progress}`, progress], textSpace)}
      </text>
    </>
  );
}

function PartitionFormula({ moment: { pastEvents }, x, y }: Pick<DrawingProps, "moment"> & { x: number; y: number }) {
  const [sent, sum] = [lastOf(pastEvents, "producer.send")?.d, lastOf(pastEvents, "producer.partitioned")?.d];
  if (!sent || sum?.masked == null) return null;
  return (
    <>
      <text x={x} y={y}>
        murmur2(“{sent.key}”) &amp; 0x7fffffff = {number(sum.masked)}
      </text>
      <text class="label strong now" x={x} y={y + 20}>
        {number(sum.masked)} % {sum.n} = {partitionOf(sum.part)}
      </text>
    </>
  );
}
