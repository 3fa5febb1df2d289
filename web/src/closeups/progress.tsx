// Draws a group's progress on one partition: committed offset, position, log end offset and lag.

import { compactedOn } from "../cluster/entities";
import type { GroupOffset, Partition } from "../contract";
import { clamp, type Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { cellPath } from "../marks/strip";
import { number } from "../text/format";
import { layoutAxis } from "./axis";
import { MissingRecords, cellBox, cellMiddle, Cells, OffsetNumbers, type CellRow } from "./cells";
import { leaderOf, segmentsOf } from "./replica-status";
import "./closeups.css";

interface ProgressProps extends Point {
  /** The right edge. */
  right: number;
  partition: Partition;
  offsets: GroupOffset;
  /** Whether to highlight the records between the committed offset and the position. */
  isHighlighted: boolean;
  /** Draws larger cells, each labeled with its offset and its record's status. */
  isTall?: boolean;
  /** Shows keys next to the offsets, which is useful for compacted logs. */
  showsKeys?: boolean;
  /** Returns whether an offset was delivered to the group more than once. */
  again?: (offset: number) => boolean;
  /** The offsets that were committed but never processed. */
  skipped?: number[];
  /** The positions of other groups on the same partition. Each adds `POINTER_HEIGHT` to the height. */
  others?: { group: string; position: number | null }[];
}

export const POINTER_HEIGHT = 20;

export const progressHeight = (isTall = false) => (isTall ? 136 : 106);

export const progressLabel = (partition: Partition, { committed, position, lag }: GroupOffset) =>
  `P${partition.id}, log end ${partition.leo}, position ${position ?? "none"}, committed ${committed ?? "none"}, lag ${lag}`;

export function Progress(props: ProgressProps) {
  const { x, y, right, partition, offsets, isHighlighted, isTall, others = [] } = props;
  const { start, hw, leo } = partition;
  // If the group has not committed, lag is measured from its starting offset. If no consumer owns the partition, there
  // is no position, so `delivered_to` is used instead.
  const [base, reached] = [offsets.committed ?? leo - (offsets.lag ?? 0), offsets.position ?? offsets.delivered_to];
  const [availableWidth, min] = [right - x - 56, right < 560 ? (isTall ? 36 : 24) : isTall ? 54 : 46];
  const slots = Math.max(4, Math.floor(availableWidth / min));
  const marks = [
    base,
    reached,
    ...(isTall && start > 0 ? [start] : []),
    ...others.flatMap(({ position }) => position ?? []),
  ];
  const axis = layoutAxis({ x, slots, pitch: Math.floor(availableWidth / slots) }, leo, marks);
  const isGap = compactedOn(leaderOf(partition));
  // After a backward seek, also highlight the redelivered records, which lie below the committed offset.
  const highlighted = axis.offsets.filter(
    (offset) => isHighlighted && (offset >= base || (reached < base && offset < reached && props.again?.(offset))),
  );
  const cellRow = { axis, y: y + (isTall ? 69 : 45), height: isTall ? 34 : 28 };
  const [under, endX] = [cellRow.y + cellRow.height / 2, axis.x(leo) - 1];
  const filled = clamp(offsets.position ?? Math.max(base, reached), start, leo);
  const pointer = (offset: number | null, fallback: number) => ({
    offset,
    x: axis.x(offset ?? fallback) - 1,
    from: 0,
    to: right,
  });
  return (
    <>
      {offsets.lag !== null && <LagBracket from={axis.x(base) - 1} to={endX} y={y + 19} lag={offsets.lag} />}
      {isTall && <OffsetNumbers axis={axis} y={y + 44} keyed={props.showsKeys ? leaderOf(partition)?.tail : []} />}
      {isTall && <SegmentEdges {...cellRow} partition={partition} />}
      {isTall && <Unwritten {...cellRow} from={endX + 64} to={right} isEmpty={leo === 0} />}
      <MissingRecords {...cellRow} from={0} to={start} />
      <Cells {...cellRow} from={start} to={filled} isLeader isGap={isGap} highlight={highlighted} />
      <Cells {...cellRow} from={filled} to={hw} isLeader={false} isGap={isGap} />
      <Cells {...cellRow} from={Math.max(filled, hw)} to={leo} isLeader hw={hw} />
      {axis.offsets
        .filter((offset) => offset < start || !isGap(offset))
        .map((offset) => (
          <RecordStatus
            {...props}
            cellRow={cellRow}
            offset={offset}
            isHighlighted={highlighted.includes(offset)}
            reached={reached}
          />
        ))}
      <path class="mark" d={`M${endX} ${under - cellRow.height - 3}V${under + 3}`} />
      <text class="label strong" x={endX + 10} y={cellRow.y - 3} data-testid="leo">
        {number(leo)}
      </text>
      <text x={endX + 10} y={cellRow.y + 13}>
        log end
      </text>
      <Pointer
        kind="committed"
        name="committed"
        testId="committed"
        {...pointer(offsets.committed, base)}
        y={under + 8}
      />
      <Pointer
        kind="position"
        name="position"
        testId="position"
        {...pointer(offsets.position, reached)}
        y={under + 8 + POINTER_HEIGHT}
      />
      {others.map(({ group, position }, index) => (
        <Pointer
          kind="position"
          name={positionName(group)}
          {...pointer(position, start)}
          y={under + 8 + (index + 2) * POINTER_HEIGHT}
        />
      ))}
    </>
  );
}

/** Marks segment boundaries, which matter because retention deletes only whole segments. */
function SegmentEdges({ axis, y, height, partition }: CellRow & { partition: Partition }) {
  const bases = segmentsOf(partition).filter((base) => base > 0 && axis.offsets.includes(base));
  return (
    <path class="mark" d={bases.map((base) => `M${axis.x(base) - 1} ${y + height / 2}v${-height - 20}`).join("")} />
  );
}

/** Draws the empty space after the end of a short log. */
function Unwritten({ y, height, from, to, isEmpty }: CellRow & { from: number; to: number; isEmpty: boolean }) {
  if (to - from < 24) return null;
  return (
    <>
      <path class="cut" stroke-dasharray="3 4" d={`M${from} ${y - height / 2 + 0.5}H${to}m0 ${height - 1}H${from}`} />
      {isEmpty && (
        <text x={from + 12} y={y + 4}>
          {fit(["the first record will get offset 0", ""], to - from - 12)}
        </text>
      )}
    </>
  );
}

function LagBracket({ from, to, y, lag }: { from: number; to: number; y: number; lag: number }) {
  return (
    <>
      <path class="bracket" d={`M${from} ${y + 6}v-6H${to}v6`} />
      <text
        data-word="Offset and lag"
        class="label mid"
        x={Math.max((from + to) / 2, textWidth(`lag ${number(lag)}`, "label") / 2)}
        y={y - 7}
      >
        lag <tspan data-testid="lag">{number(lag)}</tspan>
      </text>
    </>
  );
}

/**
 * Labels a record as deleted or skipped. A highlighted, delivered record is labeled read, done, again (redelivered)
 * or seen (delivered earlier and due for redelivery).
 */
function RecordStatus({
  partition,
  offsets,
  isHighlighted,
  isTall,
  again,
  skipped,
  cellRow,
  offset,
  reached,
}: ProgressProps & { cellRow: CellRow; offset: number; reached: number }) {
  const word = (words: string[], appearance: string) =>
    isTall && (
      <text class={`mid ${appearance}`} x={cellMiddle(cellRow.axis, offset)} y={cellRow.y + 4}>
        {fit([...words, ""], cellRow.axis.pitch - 4)}
      </text>
    );
  if (offset < partition.start) return <>{word(["deleted", "gone"], "")}</>;
  if (skipped?.includes(offset))
    return (
      <>
        <rect class="orphan skipped" {...cellBox(cellRow, offset)} />
        {word(["skipped", "skip"], "bad")}
      </>
    );
  if (!isHighlighted || offset >= offsets.delivered_to) return null;
  if (offset < reached)
    return (
      <>{word([again?.(offset) ? "again" : offset <= (offsets.last_processed ?? -1) ? "done" : "read"], "on-ink")}</>
    );
  return (
    <>
      <path class="highlight-open" d={`${cellPath(cellBox(cellRow, offset))}z`} />
      {word(["seen"], "now")}
    </>
  );
}

export const positionName = (group: string) => `${fit(group, 72, "strong")}’s position`;

interface PointerProps extends Point {
  kind: "committed" | "position";
  name: string;
  /** `null` hides the triangle. */
  offset: number | null;
  /** The horizontal bounds of the label. */
  from: number;
  to: number;
  isHighlighted?: boolean;
  testId?: string;
}

/** Draws a triangle that points up at an offset, labeled on the side with more space. */
export function Pointer({ kind, name, offset, x, y, from, to, isHighlighted, testId }: PointerProps) {
  const isLeft = x - from > to - x;
  return (
    <>
      {offset !== null && <path class={kind} d={`M${x} ${y}l6 9h-12z`} />}
      <text class={isLeft ? "end" : undefined} x={x + (isLeft ? -12 : 12)} y={y + 9}>
        <tspan class={`label strong${isHighlighted ? " now" : ""}`}>{name}</tspan>{" "}
        <tspan data-testid={testId}>{number(offset)}</tspan>
      </text>
    </>
  );
}
