export interface Point {
  x: number;
  y: number;
}

export interface Box extends Point {
  width: number;
  height: number;
}

export const clamp = (value: number, min: number, max: number) => Math.max(min, Math.min(max, value));

/** Returns the integers from `from` to `to` (exclusive). */
export const range = (from: number, to: number) =>
  Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index);

/** Returns an SVG curve that starts and ends horizontally. */
export function curve(from: Point, to: Point): string {
  const pull = (to.x - from.x) * 0.6;
  return `M${from.x} ${from.y}C${from.x + pull} ${from.y} ${to.x - pull} ${to.y} ${to.x} ${to.y}`;
}

export const line = (from: Point, to: Point) => `M${from.x} ${from.y}L${to.x} ${to.y}`;

/** A half-open range of offsets. */
export interface Span {
  from: number;
  to: number;
}

/** Groups ascending offsets into contiguous spans. */
export function spansOf(offsets: number[]): Span[] {
  const spans: Span[] = [];
  for (const offset of offsets) {
    const last = spans.at(-1);
    if (last?.to === offset) last.to++;
    else spans.push({ from: offset, to: offset + 1 });
  }
  return spans;
}
