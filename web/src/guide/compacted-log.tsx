import { compactedOn } from "../cluster/entities";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { fit } from "../marks/measure";
import { Strip } from "../marks/strip";
import { count } from "../text/format";
import type { DrawingProps } from "./figure";

const [CELLS, HEIGHT] = [8, 104];

/** Draws a log with its values, and the records that compaction has removed. */
export function CompactedLog({ moment: { partition }, highlight }: DrawingProps) {
  const { leo, records, replicas } = partition(0);
  const { tail = [], removed = [], segments = [] } = replicas[0] ?? {};
  const first = Math.max(0, leo - CELLS);
  const active = Math.max(first, segments.at(-1) ?? 0);
  const spans = [
    { from: first, to: active, names: ["closed segments", "closed"] },
    { from: active, to: leo, names: ["active segment", "active"] },
  ].filter(({ from, to }) => from < to);
  return (
    <Sized>
      {(width) => {
        const pitch = Math.floor(width / CELLS);
        return (
          <Drawing width={width} height={HEIGHT} label="A compacted log">
            <Selectable
              id="part:orders/0"
              label={`The log, ${count(records, "record")}`}
              box={{ x: -6, y: -2, width: width + 12, height: HEIGHT - 6 }}
            >
              <Strip
                {...{ x: 0, y: 40, height: 44, pitch, first }}
                end={leo}
                cells={[...removed, ...tail]}
                isGap={compactedOn(replicas[0])}
                highlight={tail.filter(({ rec }) => highlight === `rec:${rec}`).map(({ offset }) => offset)}
                isLeader
                isNumbered
              />
              {spans.map(({ from, to, names }) => {
                const [left, right] = [(from - first) * pitch + 1, (to - first) * pitch - 3];
                return (
                  <>
                    <path class="bracket" d={`M${left} 67v5.5H${right}v-5.5`} />
                    <text class="mid" x={(left + right) / 2} y={88}>
                      {fit(names, right - left + 4)}
                    </text>
                  </>
                );
              })}
            </Selectable>
          </Drawing>
        );
      }}
    </Sized>
  );
}
