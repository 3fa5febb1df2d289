// Draws a group's progress on one partition: committed offset, position, log end offset and lag.

import { cellsOn, compactedOn } from "../cluster/entities";
import type { Cell, GroupOffset, Partition } from "../contract";
import { clamp, type Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { LsoLine } from "../marks/transaction";
import { number } from "../text/format";
import { layoutAxis } from "./axis";
import { MissingRecords, cellBox, CellLabel, Cells, OffsetNumbers, type CellRow } from "./cells";
import { leaderOf } from "./replica-status";
import { SegmentEdges, SegmentLabels } from "./segments";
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
  /** Shows the records' values instead of their status, the lag and the committed offset, as suits a compacted log. */
  showsValues?: boolean;
  /** Labels the segments, in a row of height `SEGMENT_LABELS_HEIGHT` above `y`. */
  showsSegments?: boolean;
  /** Returns whether an offset was redelivered to the group. Default: whether it is in `offsets.redelivered`. */
  again?: (offset: number) => boolean;
  /** Keeps the redelivered records visible and highlighted after they have been committed. */
  keepsRedelivered?: boolean;
  /** The offsets that were committed but never processed. */
  skipped?: number[];
  /** The offset of the record that the narration is about. If set, only its cell is highlighted. */
  subject?: number;
}

export const POINTER_HEIGHT = 20;

export const progressHeight = (isTall = false) => (isTall ? 136 : 106);

export const progressLabel = (partition: Partition, { committed, position, lag }: GroupOffset) =>
  `P${partition.id}, log end offset ${partition.leo}, position ${position ?? "none"}, ` +
  `committed offset ${committed ?? "none"}, lag ${lag}`;

const LEO_NAMES = ["Log end offset (LEO)", "LEO"];
const NARROW_BELOW = 560;
const VALUE_PITCH = 64;

/** Divides the space from `x` to `right` into cells at least `minPitch` wide, and leaves room for the `LogEnd`. */
export function logSpace(x: number, right: number, minPitch: number) {
  const width = right - x - (right < NARROW_BELOW ? 56 : 136);
  const slots = Math.max(4, Math.floor(width / minPitch));
  return { x, slots, pitch: Math.floor(width / slots) };
}

/** The pitch of a cell that has room for a word such as "redelivered", or for a short word in a narrow drawing. */
export const labeledPitch = (right: number) => (right < NARROW_BELOW ? 44 : 74);

export function Progress(props: ProgressProps) {
  const { x, y, right, partition, offsets, isHighlighted, isTall, showsSegments, showsValues } = props;
  const { start, hw, lso, leo } = partition;
  const { redelivered } = offsets;
  const again = props.again ?? ((offset) => !!redelivered && redelivered.from <= offset && offset < redelivered.to);
  // If the group has not committed, lag is measured from its starting offset. If no consumer owns the partition, there
  // is no position, so `delivered_to` is used instead.
  const [base, reached] = [offsets.committed ?? leo - (offsets.lag ?? 0), offsets.position ?? offsets.delivered_to];
  const isDense = !isTall || (showsSegments && !showsValues);
  const minPitch = isDense
    ? right < NARROW_BELOW
      ? 24
      : isTall
        ? 50
        : 46
    : Math.min(labeledPitch(right), showsValues ? VALUE_PITCH : Infinity);
  const marks = [
    ...(showsValues ? [] : [base]),
    reached,
    ...(isTall && start > 0 ? [start] : []),
    ...(props.keepsRedelivered && reached < offsets.delivered_to ? [offsets.delivered_to] : []),
    ...(props.keepsRedelivered && redelivered ? [redelivered.from + 2] : []),
  ];
  const axis = layoutAxis(logSpace(x, right, minPitch), leo, marks);
  const [isGap, cells] = [compactedOn(leaderOf(partition)), cellsOn(leaderOf(partition))];
  // After a backward seek, also highlight the redelivered records, which lie below the committed offset.
  const highlighted = axis.offsets.filter(
    (offset) =>
      isHighlighted &&
      !showsValues &&
      (offset >= base || ((reached < base || props.keepsRedelivered) && offset < reached && again(offset))),
  );
  const height = showsValues ? 48 : isTall ? 34 : 28;
  const cellRow = { axis, y: y + (isTall ? 52 : 31) + height / 2, height };
  const [under, endX] = [cellRow.y + cellRow.height / 2, axis.x(leo) - 1];
  const filled = clamp(offsets.position ?? Math.max(base, reached), start, leo);
  const captionsOf = (offset: number, cell?: Cell) => {
    if (isGap(offset) && !cell) return ["removed"];
    if (!isTall || showsValues || (cell?.txn && cell.txn !== "committed")) return undefined;
    if (props.skipped?.includes(offset)) return ["skipped", "skip"];
    if (again(offset) && offset < reached) return ["redelivered", "again"];
    if (!highlighted.includes(offset) || offset >= offsets.delivered_to) return undefined;
    if (offset >= reached) return ["will repeat", "repeat"];
    return offset <= (offsets.last_processed ?? -1) ? ["processed", "done"] : ["polled"];
  };
  const delivered = highlighted.filter((offset) => offset < Math.max(filled, offsets.delivered_to));
  const subjects = props.subject === undefined ? delivered : [props.subject];
  const records = { ...cellRow, isGap, cells, captionsOf };
  const pointer = (offset: number | null, fallback: number) => ({
    offset,
    x: axis.x(offset ?? fallback) - 1,
    from: x,
    to: right,
  });
  return (
    <>
      {showsSegments && <SegmentLabels axis={axis} y={showsValues ? y + 32 : y} partition={partition} />}
      {offsets.lag !== null && !showsValues && (
        <LagBracket from={axis.x(base) - 1} to={endX} y={y + 19} lag={offsets.lag} />
      )}
      {isTall && <OffsetNumbers axis={axis} y={y + 44} />}
      {isTall && <SegmentEdges {...cellRow} partition={partition} />}
      {isTall && <Unwritten {...cellRow} from={endX + 140} to={right} isEmpty={leo === 0} />}
      <MissingRecords {...cellRow} from={0} to={start} />
      {isTall && <Deleted {...cellRow} start={start} offsets={offsets} />}
      <Cells {...records} from={start} to={filled} isLeader highlight={subjects} />
      <Cells {...records} from={filled} to={hw} isLeader={false} highlight={subjects} />
      <Cells {...records} from={Math.max(filled, hw)} to={leo} isLeader hw={hw} highlight={subjects} />
      {axis.offsets
        .filter((offset) => props.skipped?.includes(offset))
        .map((offset) => (
          <rect class="orphan on-disk" {...cellBox(cellRow, offset)} rx={2.5} />
        ))}
      {lso < hw && <LsoLine x={axis.x(lso) - 1} top={under - cellRow.height - 18} bottom={under + 4} />}
      <LogEnd {...cellRow} leo={leo} right={right} testId="leo" />
      {!showsValues && (
        <g data-word="Committed offset">
          <Pointer
            kind="committed"
            name="Committed offset"
            testId="committed"
            {...pointer(offsets.committed, base)}
            y={under + 8}
          />
        </g>
      )}
      <g data-word="Position">
        <Pointer
          kind="position"
          name="Position"
          testId="position"
          {...pointer(offsets.position, base)}
          y={under + 8 + (showsValues ? 0 : POINTER_HEIGHT)}
        />
      </g>
    </>
  );
}

/** Draws a vertical line at the log end offset, with a label to its right. */
export function LogEnd({
  axis,
  y,
  height,
  leo,
  right,
  testId,
}: CellRow & { leo: number; right: number; testId: string }) {
  const x = axis.x(leo) - 1;
  return (
    <g data-word="Log end offset (LEO)">
      <path class="mark" d={`M${x} ${y - height / 2 - 3}v${height + 6}`} />
      <text class="label strong" x={x + 10} y={y - 3} data-testid={testId}>
        {number(leo)}
      </text>
      <text x={x + 10} y={y + 13}>
        {fit(LEO_NAMES, right - x - 10)}
      </text>
    </g>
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
          {fit(
            ["append-only log: the first record will get offset 0", "the first record will get offset 0", ""],
            to - from - 12,
          )}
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
        class="label strong mid"
        x={Math.max((from + to) / 2, textWidth(`Lag ${number(lag)}`, "strong") / 2)}
        y={y - 7}
      >
        Lag <tspan data-testid="lag">{number(lag)}</tspan>
      </text>
    </>
  );
}

/** Labels the offsets below the log start offset, and flags those that the group never read. */
function Deleted({ axis, y, start, offsets }: CellRow & { start: number; offsets: GroupOffset }) {
  return axis.offsets
    .filter((offset) => offset < start)
    .map((offset) => {
      const isUnread = offset >= (offsets.committed ?? Infinity) && offset > (offsets.last_processed ?? -1);
      const [word, appearance] = isUnread ? ["unread", "bad"] : ["deleted", ""];
      return <CellLabel axis={axis} offset={offset} y={y + 4} words={[word]} appearance={appearance} />;
    });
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
        <tspan data-testid={testId}>{offset === null ? "none" : number(offset)}</tspan>
      </text>
    </>
  );
}
