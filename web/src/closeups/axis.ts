import { range, spansOf, type Span } from "../marks/geometry";

/**
 * Maps offsets to x coordinates. A long log is folded: only the cells around the marked offsets are drawn, and each
 * hidden range between them (a fold) takes the width of one cell.
 */
export interface Axis {
  pitch: number;
  /** The offsets that have a cell, in ascending order. */
  offsets: number[];
  /** `offsets` as contiguous spans. Contains at least one span, which may be empty. */
  spans: Span[];
  folds: Span[];
  /** Returns the left edge of an offset's cell, or the middle of the fold that hides the offset. */
  x(offset: number): number;
}

interface AxisSpace {
  x: number;
  pitch: number;
  slots: number;
}

/**
 * Lays out a log whose end offset is `end`. `marks` lists the offsets to keep visible. If they do not all fit, the
 * entries listed first take priority.
 */
export function layoutAxis({ x, pitch, slots }: AxisSpace, end: number, marks: number[]): Axis {
  const offsets = chooseOffsets(slots, end, marks);
  const spans = offsets.length > 0 ? spansOf(offsets) : [{ from: end, to: end }];
  const folds = spans.slice(1).map((span, index) => ({ from: spans[index]?.to ?? 0, to: span.from }));
  const slot = (offset: number) =>
    offsets.filter((other) => other < offset).length +
    folds.reduce((sum, { from, to }) => sum + (offset >= to ? 1 : offset > from ? 0.5 : 0), 0);
  return { pitch, offsets, spans, folds, x: (offset) => x + slot(offset) * pitch };
}

function chooseOffsets(slots: number, end: number, marks: number[]): number[] {
  const lowest = Math.max(0, Math.min(end, ...marks) - 2);
  if (end - lowest <= slots) return range(Math.max(0, end - slots), end);
  const nearestFirst = range(0, slots).flatMap((distance) =>
    [end, ...marks].flatMap((mark) => [mark + distance, mark - 1 - distance]),
  );
  let chosen: number[] = [];
  for (const offset of new Set(nearestFirst)) {
    const more = [...chosen, offset].sort((a, b) => a - b);
    if (offset >= lowest && offset < end && more.length + spansOf(more).length - 1 <= slots) chosen = more;
  }
  return chosen;
}
