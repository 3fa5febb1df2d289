// Places the six stages. In the wide layout, stages 1 and 2 are on top. Stages 3 to 6 have one row per partition.

import { partitionsOf } from "../../cluster/entities";
import type { Producer } from "../../contract";
import { clamp, type Box } from "../../marks/geometry";
import type { View } from "../../simulation/view";
import { recordProgressOf } from "./record-progress";

export const HEADING_HEIGHT = 26;
const GAP = 16;
const FOOTER_HEIGHT = 22;
const WIDE_FROM = 760;

export type Layout = ReturnType<typeof computeLayout>;

export function computeLayout(view: View, producer: Producer, width: number, availableHeight: number) {
  const logs = partitionsOf(view.state).filter(({ topic }) => topic.id === producer.topic);
  const progress = recordProgressOf(view);
  const isWide = width >= WIDE_FROM;
  const usesRegistry = producer.schema !== null || progress.version !== undefined;
  const areas = isWide ? wide(width, availableHeight, logs.length) : narrow(width, logs.length, usesRegistry);
  /** Returns a partition's row within a stage. */
  const row = ({ x, y, width, height }: Box, partition: number): Box => {
    const pitch = (height - HEADING_HEIGHT) / logs.length;
    return { x, y: y + HEADING_HEIGHT + partition * pitch, width, height: pitch - (pitch > 40 ? 6 : 3) };
  };
  const height = areas.leader.y + areas.leader.height + FOOTER_HEIGHT;
  return { ...areas, view, producer, progress, logs, isWide, usesRegistry, row, width, height };
}

const box = (x: number, y: number, right: number, height: number): Box => ({ x, y, width: right - x, height });

function wide(width: number, availableHeight: number, partitions: number) {
  const at = (fraction: number) => Math.round(width * fraction);
  const upper = 106;
  const spare = availableHeight - upper - HEADING_HEIGHT - FOOTER_HEIGHT;
  const pitch = clamp(Math.floor((spare - 12) / partitions), 32, 66);
  const [y, lower] = [upper + clamp(spare - pitch * partitions, 6, 28), HEADING_HEIGHT + pitch * partitions];
  return {
    registry: box(0, 0, at(0.26) - GAP, upper) as Box | null,
    serializer: box(at(0.26) + 24, 0, at(0.73) - GAP, upper),
    partitioner: box(at(0.73), 0, width, upper),
    accumulator: box(0, y, at(0.26) - GAP, lower),
    sender: box(at(0.26), y, at(0.385), lower),
    leader: box(at(0.385) + 6, y, at(0.77) - GAP, lower),
    followers: box(at(0.77), y, width, lower),
  };
}

function narrow(width: number, partitions: number, usesRegistry: boolean) {
  const registry = usesRegistry ? box(0, 0, width, 106) : null;
  const serializer = box(0, registry ? registry.height + 20 : 0, width, usesRegistry ? 110 : 90);
  const partitioner = box(0, serializer.y + serializer.height, width, 90);
  const accumulator = box(0, partitioner.y + partitioner.height, width - 104, HEADING_HEIGHT + 32 * partitions);
  const y = accumulator.y + accumulator.height + FOOTER_HEIGHT + 8;
  const leader = box(0, y, width - 156, HEADING_HEIGHT + 40 * partitions);
  const sender = box(width - 96, accumulator.y, width, accumulator.height);
  return {
    registry,
    serializer,
    partitioner,
    accumulator,
    sender,
    leader,
    followers: box(width - 148, y, width, leader.height),
  };
}
