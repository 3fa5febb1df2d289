// Stage 2. The hash and the partition come from the producer; the page does not compute them.

import { fit } from "../../marks/measure";
import { partName } from "../../text/names";
import type { Layout } from "./layout";
import { lineY } from "./serializer";

type Line = [name: string, value: string, testId?: string];

export function Partitioner(layout: Layout) {
  const { partitioner: area, progress } = layout;
  return (
    <g data-word="Partitioner">
      {linesOf(layout).map(([name, value, testId], index) => (
        <>
          <text x={area.x} y={lineY(area, index)}>
            {fit(name, area.width)}
          </text>
          <text
            class={`label strong end ${testId === "sum-partition" && progress.partitioned ? "now" : ""}`}
            x={area.x + Math.min(area.width, 240)}
            y={lineY(area, index)}
            data-testid={testId}
          >
            {value}
          </text>
        </>
      ))}
    </g>
  );
}

function linesOf({ progress: { partitioned }, logs }: Layout): Line[] {
  if (!partitioned)
    return [
      ["hash(key)", "—"],
      [`% ${logs.length} partitions`, "—"],
    ];
  const { how, hash, masked, n, part } = partitioned.d;
  const result = (name: string): Line => [name, partName(part), "sum-partition"];
  const hashed = (name: string): Line => [name, String(hash).replace("-", "−"), "sum-hash"];
  const remainder = result(`% ${n} partitions`);
  const lines: Record<typeof how, Line[]> = {
    murmur2: [hashed("murmur2(key)"), ["& 0x7fffffff", String(masked), "sum-masked"], remainder],
    crc32: [hashed("CRC32(key)"), remainder],
    sticky: [["no key, so no hash", ""], result("sticky partition")],
    round_robin: [["the key is ignored", ""], result("round-robin")],
    explicit: [["the key is ignored", ""], result("set by the application")],
  };
  return lines[how];
}
