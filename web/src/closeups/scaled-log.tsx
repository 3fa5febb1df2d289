// Draws bars whose length is proportional to a record count. The scale is fixed, so that growth is visible.

import type { Point } from "../marks/geometry";

/** Returns how many records a full-length log represents: `initial`, doubled until `records` fit. */
export const capacityFor = (records: number, initial: number) =>
  initial * 2 ** Math.max(0, Math.ceil(Math.log2(records / initial)));

interface LagBarProps extends Point {
  lag: number | null;
  /** The width of one record. */
  pitch: number;
  maxWidth: number;
  height?: number;
  isHighlighted: boolean;
}

/** Draws lag as a bar, which ends in an arrowhead if it exceeds `maxWidth`. `y` is the vertical center. */
export function LagBar({ x, y, lag, pitch, maxWidth, height = 8, isHighlighted }: LagBarProps) {
  const length = (lag ?? 0) * pitch;
  const tip = length > maxWidth ? height / 2 : 0;
  return (
    <path
      class={isHighlighted ? "lag highlight-fill" : "lag"}
      data-word="Offset and lag"
      d={`M${x} ${y - height / 2}h${Math.min(length, maxWidth) - tip}l${tip} ${height / 2} ${-tip} ${height / 2}H${x}z`}
    />
  );
}
