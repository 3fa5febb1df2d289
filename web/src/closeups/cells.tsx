import type { Box, Span } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Strip, type StripProps } from "../marks/strip";
import { number } from "../text/format";
import type { Axis } from "./axis";

/** A row of cells on an axis. `y` is the vertical center. */
export interface CellRow {
  axis: Axis;
  y: number;
  height: number;
}

export const cellBox = ({ axis, y, height }: CellRow, offset: number): Box => ({
  x: axis.x(offset),
  y: y - height / 2,
  width: axis.pitch - 2,
  height,
});

export const cellMiddle = (axis: Axis, offset: number) => axis.x(offset) + axis.pitch / 2 - 1;

/** Draws the records of a span, with an ellipsis for each fold (hidden range of offsets) within it. */
export function Cells({
  axis,
  y,
  height,
  from,
  to,
  ...appearance
}: CellRow & Span & Pick<StripProps, "isLeader" | "hw" | "highlight" | "isGap" | "cells" | "captionsOf">) {
  const within = (spans: Span[]) =>
    spans
      .map((span) => ({ from: Math.max(from, span.from), to: Math.min(to, span.to) }))
      .filter((span) => span.from < span.to);
  return (
    <>
      {within(axis.spans).map((span) => (
        <Strip
          x={axis.x(span.from)}
          y={y}
          pitch={axis.pitch}
          height={height}
          first={span.from}
          start={span.from === axis.offsets[0] ? from : span.from}
          end={span.to}
          {...appearance}
        />
      ))}
      {axis.folds
        .filter((fold) => within([fold]).length > 0)
        .map((fold) =>
          [-6, 0, 6].map((dx) => <circle class="record" cx={cellMiddle(axis, fold.from) + dx} cy={y} r={1.5} />),
        )}
    </>
  );
}

/** Draws a placeholder for deleted or not yet replicated records. */
export function MissingRecords({ axis, y, height, from, to }: CellRow & Span) {
  const [left, right] = [axis.x(from) + 3, axis.x(to) - 2];
  return right > left ? (
    <path class="late" d={`M${left} ${y - height / 2 + 0.5}H${right}m0 ${height - 1}H${left}`} />
  ) : null;
}

/** Labels each column with its offset, shortened to two digits if it does not fit. */
export function OffsetNumbers({ axis, y }: { axis: Axis; y: number }) {
  const isShort = textWidth(number(axis.offsets.at(-1))) > axis.pitch - 4;
  return (
    <g class="mid" data-word="Offset" aria-hidden="true">
      {axis.offsets.map((offset) => (
        <text x={cellMiddle(axis, offset)} y={y}>
          {isShort && offset > 99 ? `’${String(offset).slice(-2)}` : number(offset)}
        </text>
      ))}
    </g>
  );
}

/** Labels a cell with the first of `words` that fits, if any. `y` is the baseline. */
export function CellLabel(props: { axis: Axis; offset: number; y: number; words: string[]; appearance?: string }) {
  const { axis, offset, y, words, appearance = "" } = props;
  return (
    <text class={`mid ${appearance}`} x={cellMiddle(axis, offset)} y={y}>
      {fit([...words, ""], axis.pitch - 4)}
    </text>
  );
}
