import type { Cell } from "../contract";
import { range, type Box, type Point } from "./geometry";
import { RecordPicker } from "./record-picker";
import { hasTxnMark, TxnCell } from "./transaction";

const GAP = 2;

/** Defines the hatch pattern for records above the high watermark. Render it once per page. */
export function Hatch() {
  return (
    <svg class="marks" aria-hidden="true">
      <pattern id="hatch" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
        <path class="hatch" d="M0 0V5" />
      </pattern>
    </svg>
  );
}

/** Returns the outline of a cell, open on the left. The last cell of a log has rounded corners on the right. */
export function cellPath({ x, y, width, height }: Box, isLast = false): string {
  if (!isLast) return `M${x} ${y}h${width}v${height}H${x}`;
  return `M${x} ${y}h${width - 2.5}a2.5 2.5 0 0 1 2.5 2.5v${height - 5}a2.5 2.5 0 0 1-2.5 2.5H${x}`;
}

/** A record that was acknowledged and then lost. */
export function LostCell(box: Box) {
  const arm = Math.min(4, box.width / 2 - 2);
  return (
    <>
      <path class="lost" d={cellPath(box)} />
      <path
        class="lost-cross"
        d={`M${box.x + box.width / 2 - arm} ${box.y + box.height / 2 - arm}l${2 * arm} ${2 * arm}m0 ${-2 * arm}l${-2 * arm} ${2 * arm}`}
      />
    </>
  );
}

export interface StripProps extends Point {
  /** The distance between cells: the cell width plus a 2 px gap. */
  pitch: number;
  height: number;
  /** The offset of the cell at `x`. All replicas of a partition use the same value, so that offsets line up. */
  first: number;
  /** Cells are drawn from offset `start` to `end` (exclusive). */
  start?: number;
  end: number;
  isLeader: boolean;
  /** The high watermark. A cell at or above it is hatched if the cell is on the leader or is highlighted. */
  hw?: number;
  /** The offsets to highlight. */
  highlight?: number[];
  /** Returns whether an offset has no record, as after compaction. Its cell is drawn as a dotted gap. */
  isGap?: (offset: number) => boolean;
  /** The replica's latest cells. Used to select records, and to draw the state of transactions. */
  cells?: Cell[];
}

/** Draws the tail of a log as a row of cells. `y` is the vertical center. */
export function Strip({
  x,
  y,
  pitch,
  height,
  first,
  start = 0,
  end,
  isLeader,
  hw = Infinity,
  highlight = [],
  isGap,
  cells = [],
}: StripProps) {
  const from = Math.max(first, start);
  const offsets = range(from, end);
  const boxOf = (offset: number) => ({
    x: x + (offset - first) * pitch,
    y: y - height / 2,
    width: pitch - GAP,
    height,
  });
  const pathOf = (some: number[]) => some.map((offset) => cellPath(boxOf(offset), offset === end - 1)).join("");
  const drawn = cells.filter(({ offset }) => offset >= from && offset < end);
  const marked = drawn.filter(({ txn }) => hasTxnMark(txn));
  const plain = offsets.filter((offset) => !isGap?.(offset) && !marked.some((cell) => cell.offset === offset));
  const gaps = offsets
    .filter((offset) => isGap?.(offset))
    .map((offset) => `M${boxOf(offset).x + 2} ${y}h${pitch - GAP - 4}`);
  const highlighted = plain.filter((offset) => highlight.includes(offset));
  // An empty log is drawn as a thin bar so that it stays visible.
  if (offsets.length === 0)
    return <path class={isLeader ? "lead" : "copy"} d={cellPath({ ...boxOf(from), width: 2 })} />;
  return (
    <>
      <path class={isLeader ? "lead" : "copy"} d={pathOf(plain)} />
      {gaps.length > 0 && <path class="late" d={gaps.join("")} />}
      {highlighted.length > 0 && <path class="highlight-fill" d={pathOf(highlighted)} />}
      {end > hw && (
        <path fill="url(#hatch)" d={pathOf((isLeader ? plain : highlighted).filter((offset) => offset >= hw))} />
      )}
      {marked.map(({ offset, txn }) => (
        <TxnCell box={boxOf(offset)} txn={txn} isHighlighted={highlight.includes(offset)} />
      ))}
      <RecordPicker cells={drawn} boxOf={boxOf} />
    </>
  );
}
