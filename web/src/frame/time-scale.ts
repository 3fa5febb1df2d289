// Maps simulated time to the timeline, whose positions run from 0 to 1.

import { clamp } from "../marks/geometry";
import type { View } from "../simulation/view";
import { SECOND } from "../text/format";

export interface TimeScale {
  positionOf(t_us: number, seq?: number): number;
  timeAt(position: number): number;
}

/** Dragging snaps to tenths of a second, so that the user can return to the same time. */
export const GRID_US = SECOND / 10;
/** While the time of the next step is unknown, the handle covers half the distance to it in this time. */
const HALFWAY_US = 4 * SECOND;

export const linearScale = (length_us: number): TimeScale => ({
  positionOf: (t_us) => t_us / length_us,
  timeAt: (position) => Math.round((position * length_us) / GRID_US) * GRID_US,
});

/** Spaces the steps with these ids evenly, whether they lie a millisecond or a minute apart. */
export function stepScale(ids: string[], { steps, state, t_us: now_us }: View): TimeScale {
  const place = (index: number) => clamp((index + 0.5) / ids.length, 0, 1);
  const start = { t_us: 0, seq: 0, index: -1 };
  const reached = [start, ...steps.map((step) => ({ ...step, index: ids.indexOf(step.id) }))];
  const segmentFrom = (index: number) => {
    const [from = start, to] = [reached[index], reached[index + 1]];
    const length = place(to?.index ?? from.index + 1) - place(from.index);
    return { from_us: from.t_us, span_us: to && to.t_us - from.t_us, left: place(from.index), length };
  };
  return {
    positionOf(t_us, seq = Infinity) {
      if (state.ending && t_us >= now_us) return 1;
      const { from_us, span_us, left, length } = segmentFrom(
        reached.findLastIndex((step) => step.t_us <= t_us && step.seq <= seq),
      );
      const elapsed_us = t_us - from_us;
      return left + (length * elapsed_us) / ((span_us ?? elapsed_us + HALFWAY_US) || 1);
    },
    timeAt(position) {
      const { from_us, span_us, left, length } = segmentFrom(
        reached.findLastIndex((it) => place(it.index) <= position),
      );
      const share = (position - left) / length;
      return from_us + (span_us === undefined ? HALFWAY_US * (1 / (1 - Math.min(share, 0.8)) - 1) : share * span_us);
    },
  };
}
