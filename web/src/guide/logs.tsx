import type { Cell, Group, Partition, Producer } from "../contract";
import { Drawing, Sized } from "../marks/drawing";
import { range } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { ConnectionLine } from "../marks/shapes";
import { Strip } from "../marks/strip";
import { count, number } from "../text/format";
import { faultCaption, partitionOf, splitId } from "../text/names";
import { lastOf } from "../simulation/view";
import type { DrawingProps } from "./figure";

interface LogsProps extends DrawingProps {
  /** Labels cells with keys instead of offsets. */
  showsKeys?: boolean;
  /** Shows the partitioner's calculation for the latest record. */
  showsFormula?: boolean;
  showsSegments?: boolean;
}

/** The position of a log's offset 0. */
interface Place {
  x: number;
  y: number;
  pitch: number;
}

/** The maximum number of records that a script writes to a partition drawn by `Logs`. */
const CELLS = 9;
const ROW = 82;
const GROUP_ROW = 26;

/**
 * Draws short logs from offset 0, with the producer to their left (above them on narrow screens) and each group's
 * committed offset below.
 */
export function Logs(props: LogsProps) {
  return <Sized>{(width) => <Picture {...props} width={width} />}</Sized>;
}

function Picture({ moment, highlight, width, showsKeys, showsFormula, showsSegments }: LogsProps & { width: number }) {
  const { topics, producers, groups } = moment.state;
  const partitions = topics[0]?.partitions ?? [];
  const unstored = lastOf([moment.event], "producer.partitioned", "producer.batched", "producer.request");
  const bound = unstored && partitionOf(unstored.d.part);
  const appended = partitions.flatMap(({ replicas }) => replicas.flatMap(({ tail }) => tail.map(({ rec }) => rec)));
  const isNarrow = width < 520;
  const [x, top] = isNarrow ? [28, 76] : [184, 38];
  const place = (id: number): Place => ({ x, y: top + id * ROW, pitch: Math.floor((width - x) / CELLS) });
  const bottom = place(partitions.length - 1).y + 36 + (showsSegments ? 26 : 0);
  const height = bottom + groups.length * GROUP_ROW + (showsFormula ? 50 : 0);
  return (
    <Drawing width={width} height={height} label="The logs of the topic orders">
      {producers.map((producer) => (
        <ProducerLabel
          producer={producer}
          appended={appended}
          places={partitions.map(({ id }) => place(id))}
          isNarrow={isNarrow}
          highlight={highlight}
        />
      ))}
      {partitions.map((partition) => (
        <>
          <Log
            partition={partition}
            {...place(partition.id)}
            highlight={highlight}
            showsKeys={showsKeys}
            isAlone={partitions.length === 1}
          />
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
    </Drawing>
  );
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
  const y = isNarrow ? 12 : places.reduce((sum, { y }) => sum + y, 0) / places.length;
  const batch = producer.batches[0];
  const openTo = batch?.to == null ? null : partitionOf(batch.part);
  const fault = faultCaption(producer.faults);
  const note = isNarrow ? { x: 84, y: y + 5 } : { x: 0, y: y + 23 };
  return (
    <>
      {places.map((to, id) =>
        isNarrow ? (
          <path class={id === openTo ? "highlight" : "thread"} d={`M6 26V${to.y - 12}q0 12 12 12h6`} />
        ) : (
          <ConnectionLine from={{ x: 108, y }} to={{ x: to.x - 8, y: to.y }} isHighlighted={id === openTo} />
        ),
      )}
      <text class={highlight === `prod:${producer.id}` ? "name now" : "name"} y={y + 5}>
        {producer.id}
      </text>
      <text class={fault ? "bad" : batch && "now"} {...note}>
        {fault ?? (!batch ? "producer" : openTo === null ? "in accumulator" : "awaiting ack")}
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
  highlight,
  showsKeys,
  isAlone,
}: Place & { partition: Partition; highlight: string | null; showsKeys?: boolean; isAlone: boolean }) {
  const { id, start, leo, hw, leader, replicas } = partition;
  const cells = replicas.find((replica) => replica.id === leader)?.tail ?? [];
  const isHighlighted = highlight === `part:orders/${id}` || splitId(highlight ?? "")[0] === "topic";
  const highlighted = cells
    .filter(({ rec, key }) => isHighlighted || highlight === `rec:${rec}` || highlight === `key:${key}`)
    .map(({ offset }) => offset);
  const name = isAlone ? "orders" : `P${id}`;
  return (
    <g role="img" aria-label={`${name} on Broker ${leader}, ${count(leo - start, "record")}`}>
      <text x={x} y={y - 22}>
        <tspan class={isHighlighted ? "label strong now" : "label strong"}>{name}</tspan> on Broker {leader}
        {`, log end offset ${leo}`}
      </text>
      {start > 0 && (
        <>
          <path class="late" d={`M${x} ${y - 13.5}h${start * pitch - 4}M${x} ${y + 13.5}h${start * pitch - 4}`} />
          <text class="mid" x={x + (start * pitch) / 2} y={y + 4}>
            deleted
          </text>
        </>
      )}
      <Strip
        x={x}
        y={y}
        pitch={pitch}
        height={28}
        first={0}
        start={start}
        end={leo}
        hw={hw}
        highlight={highlighted}
        cells={cells}
        isLeader
      />
      {range(0, leo).map((offset) => (
        <text class={highlighted.includes(offset) ? "mid now" : "mid"} x={x + (offset + 0.5) * pitch - 1} y={y + 29}>
          {showsKeys ? fit(cells.find((cell) => cell.offset === offset)?.key ?? "", pitch) : offset}
        </text>
      ))}
    </g>
  );
}

/** Marks the cell where the in-flight record will be appended. */
function NextCell({ offset, x, y, pitch }: Place & { offset: number }) {
  return <rect class="highlight-open" x={x + offset * pitch + 1} y={y - 13} width={pitch - 4} height={26} rx={2.5} />;
}

function Segments({ partition: { replicas, leo }, x, y, pitch }: Place & { partition: Partition }) {
  const bases = replicas[0]?.segments.filter((base) => base < leo) ?? [];
  return bases.map((base, index) => {
    const [left, right] = [x + base * pitch + 2, x + (bases[index + 1] ?? leo) * pitch - 4];
    return (
      <>
        <path class="bracket" d={`M${left} ${y + 32}v5.5H${right}v-5.5`} />
        <text class="mid" x={(left + right) / 2} y={y + 53}>
          segment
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
  reach,
  isHighlighted,
}: Place & { group: Group; reach: number; isHighlighted: boolean }) {
  const committed = group.offsets[0]?.committed;
  const offset = committed ?? 0;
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
