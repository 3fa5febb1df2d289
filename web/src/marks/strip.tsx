import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import type { Cell } from "../contract";
import { isMotionReduced } from "../shell/preferences";
import { fitsKey, RecordCell } from "./cell";
import { range, spansOf, type Box, type Point } from "./geometry";
import { KeySymbolsContext } from "./key";
import { textWidth } from "./measure";

const GAP = 2;
const SCROLL = { duration: 240, easing: "ease-out" };
/** The height that `isNumbered` adds above a strip. */
export const NUMBERS_HEIGHT = 13;

/** Returns the outline of a cell, open on the left. The last cell of a log has rounded corners on the right. */
export function cellPath({ x, y, width, height }: Box, isLast = false): string {
  if (!isLast) return `M${x} ${y}h${width}v${height}H${x}`;
  return `M${x} ${y}h${width - 2.5}a2.5 2.5 0 0 1 2.5 2.5v${height - 5}a2.5 2.5 0 0 1-2.5 2.5H${x}`;
}

export interface StripProps extends Point {
  /** The distance between cells: the cell width plus a 2 px gap. */
  pitch: number;
  height: number;
  /** The offset of the cell at `x`. All replicas of a partition use the same value, so that offsets line up. */
  first: number;
  /** The log spans the offsets from `start` to `end` (exclusive). Those below `first` are drawn as a stack of edges. */
  start?: number;
  end: number;
  /** A follower's cells are paler. */
  isLeader: boolean;
  /** The high watermark. A cell at or above it is hatched if the cell is on the leader or is highlighted. */
  hw?: number;
  /** The offsets to outline in the accent color. */
  highlight?: number[];
  /** Returns whether an offset has no record, as after compaction. Its cell is dotted. */
  isGap?: (offset: number) => boolean;
  /** The replica's latest cells, which give the records their keys. Any other offset is drawn gray. */
  cells?: Cell[];
  /** Writes the offsets above the cells. */
  isNumbered?: boolean;
  /** Returns the alternatives for a caption inside a cell, longest first. Default: the record's value. */
  captionsOf?: (offset: number, cell?: Cell) => string[] | undefined;
}

/** Draws the tail of a log as a row of cells, which scrolls as `first` advances. `y` is the vertical center. */
export function Strip(props: StripProps) {
  const { x, y, pitch, height, start = 0, end, isLeader, hw = Infinity, highlight = [], cells = [] } = props;
  // A log that the others have left behind keeps its last record in view, or it would look empty.
  const first = start < end ? Math.min(props.first, end - 1) : props.first;
  const ref = useScroll(x - first * pitch, pitch);
  const symbols = useContext(KeySymbolsContext);
  const from = Math.max(first, start);
  const offsets = range(from, end);
  const boxOf = (offset: number, length = 1) => ({
    x: x + (offset - first) * pitch,
    y: y - height / 2,
    width: length * pitch - GAP,
    height,
  });
  // An empty log is drawn as a thin bar so that it stays visible.
  if (offsets.length === 0) return <rect class="record" {...boxOf(from)} width={2} />;
  const drawn = new Map(cells.filter(({ offset }) => offset >= from && offset < end).map((it) => [it.offset, it]));
  const spellsKey = [...drawn.values()].every(({ key }) => symbols.has(key ?? "") || fitsKey(key, pitch - GAP));
  return (
    <>
      {start < first && (
        <path
          class="earlier"
          d={`M${x - 2.5} ${y - height * 0.4}v${height * 0.8}m-3 ${-height * 0.15}v${-height / 2}`}
        />
      )}
      <g ref={ref}>
        {offsets.map((offset) => (
          <RecordCell
            key={offset}
            box={boxOf(offset)}
            cell={drawn.get(offset)}
            isPale={!isLeader}
            isHatched={offset >= hw && (isLeader || highlight.includes(offset))}
            isRemoved={props.isGap?.(offset)}
            spellsKey={spellsKey}
            captions={props.captionsOf?.(offset, drawn.get(offset))}
          />
        ))}
        {spansOf(offsets.filter((offset) => highlight.includes(offset))).map(({ from, to }) => (
          <HighlightFrame {...boxOf(from, to - from)} />
        ))}
        {props.isNumbered && <Numbers offsets={offsets} boxOf={boxOf} />}
      </g>
    </>
  );
}

const HighlightFrame = ({ x, y, width, height }: Box) => (
  <rect class="highlight-frame" x={x - 0.75} y={y - 1} width={width + 1.5} height={height + 2} rx={3.5} />
);

/** Numbers every cell or, if the numbers are too wide, only the last one and perhaps the first. */
function Numbers({ offsets, boxOf }: { offsets: number[]; boxOf: (offset: number) => Box }) {
  const [first, last] = [offsets[0] ?? 0, offsets.at(-1) ?? 0];
  const width = textWidth(String(last), "offset");
  const ends = boxOf(last).x - boxOf(first).x > width + 4 ? [first, last] : [last];
  return (
    <g class="offsets" data-word="Offset" aria-hidden="true">
      {(width <= boxOf(last).width ? offsets : ends).map((offset) => (
        <text key={offset} x={boxOf(offset).x + boxOf(offset).width / 2} y={boxOf(offset).y - 4}>
          {offset}
        </text>
      ))}
    </g>
  );
}

/** Slides an element into place when `origin`, the position of offset 0, has moved left by one cell. */
function useScroll(origin: number, pitch: number) {
  const ref = useRef<SVGGElement>(null);
  const previous = useRef(origin);
  useLayoutEffect(() => {
    if (Math.abs(previous.current - origin - pitch) < 0.5 && !isMotionReduced.value)
      ref.current?.animate({ translate: [`${pitch}px`, "0"] }, SCROLL);
    previous.current = origin;
  }, [origin]);
  return ref;
}
