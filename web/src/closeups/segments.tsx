// Draws a log's segments. They matter because retention and compaction work only on closed segments.

import type { Partition } from "../contract";
import { fit } from "../marks/measure";
import type { Axis } from "./axis";
import type { CellRow } from "./cells";
import { segmentsOf } from "./replica-status";

export const SEGMENT_LABELS_HEIGHT = 36;

export function SegmentEdges({ axis, y, height, partition }: CellRow & { partition: Partition }) {
  const bases = segmentsOf(partition).filter((base) => base > 0 && axis.offsets.includes(base));
  return <path class="mark" d={bases.map((base) => `M${axis.x(base) - 1} ${y - height / 2}v-20`).join("")} />;
}

/** Labels each segment and the deleted range below the log start offset. `y` is the bottom of the row. */
export function SegmentLabels({ axis, y, partition }: { axis: Axis; y: number; partition: Partition }) {
  const bases = segmentsOf(partition);
  const spans = [
    { from: 0, to: partition.start, word: "Retention", names: ["deleted by retention", "deleted"] },
    ...bases.map((from, index) => ({
      from,
      to: bases[index + 1] ?? partition.leo,
      word: "Segment",
      names: index === bases.length - 1 ? ["active segment", "active"] : ["closed segment", "closed"],
    })),
  ];
  return (
    <>
      {spans.map(({ from, to, word, names }) => {
        const [left, right] = [axis.x(from), axis.x(to) - 2];
        return (
          right > left && (
            <g data-word={word}>
              <path class={word === "Segment" ? "mark" : "late"} d={`M${left + 2} ${y - 14}H${right - 2}`} />
              <text class="mid" x={(left + right) / 2} y={y - 21}>
                {fit([...names, ""], right - left - 2)}
              </text>
            </g>
          )
        );
      })}
    </>
  );
}
