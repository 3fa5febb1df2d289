// Lays out a pipeline from top to bottom: each topic with its producers, followed by the groups that read it.

import { layoutAxis, type Axis } from "../../closeups/axis";
import { partitionsOf, type TopicPartition } from "../../cluster/entities";
import type { Group, Producer, State } from "../../contract";
import { clamp, type Box } from "../../marks/geometry";
import { isTransactional, outputsOf } from "./status";

/** Below this width, names are drawn above the logs instead of beside them. */
const STACKED_BELOW = 800;
const NAME_COLUMN = 234;
const LINE_COLUMN = 32;
const COUNT_COLUMN = 128;
/** The margin for writers' arrows that run along the right edge. */
const MARGIN = 16;
const PLATE_HEIGHT = 42;
export const EXTERNAL_HEIGHT = 30;
const LINE_HEIGHT = 15;

export interface Reader {
  group: Group;
  box: Box;
  /** The top of the received records and the offsets. */
  trackY: number;
}

export interface Block {
  log: TopicPartition;
  box: Box;
  axis: Axis;
  cells: { y: number; height: number };
  producers: { producer: Producer; box: Box }[];
  readers: Reader[];
}

export interface Layout {
  isStacked: boolean;
  /** The width available to a client's name and caption. */
  nameWidth: number;
  blocks: Block[];
  /** The vertical space between rows. */
  gap: number;
  bottom: number;
}

/** Uses spare height for taller cells and wider gaps. The result is taller than `height` if the rows do not fit. */
export function layoutPipeline(state: State, width: number, height: number): Layout {
  const tightest = arrange(state, width, 0);
  const growth = arrange(state, width, 1).bottom - tightest.bottom;
  return arrange(state, width, growth > 0 ? clamp((height - tightest.bottom) / growth, 0, 1) : 0);
}

/** Returns the first partition of each topic, in the order in which records pass through them. */
function logsInOrder(state: State): TopicPartition[] {
  const used = state.groups.flatMap((group) => [group.topic, ...outputsOf(group)]);
  const logs = partitionsOf(state);
  return [...new Set([...used, ...state.topics.map(({ id }) => id)])].flatMap(
    (id) => logs.find(({ topic }) => topic.id === id) ?? [],
  );
}

function arrange(state: State, fullWidth: number, spacing: number): Layout {
  const isStacked = fullWidth < STACKED_BELOW;
  const [gap, cellHeight] = [3 + Math.floor(9 * spacing), 26 + Math.floor(10 * spacing)];
  const width = fullWidth - MARGIN;
  const x = isStacked ? 8 : NAME_COLUMN + LINE_COLUMN;
  const logWidth = width - x - (isStacked ? 8 : COUNT_COLUMN - MARGIN);
  const slots = clamp(Math.floor(logWidth / (isStacked ? 43 : 50)), 4, 12);
  const pitch = Math.floor(logWidth / slots);
  let y = 0;
  const nextRow = (height: number): Box => {
    const box = { x: 0, y, width, height };
    y += height + gap;
    return box;
  };

  const blocks = logsInOrder(state).map((log): Block => {
    const { topic, partition } = log;
    const groups = state.groups
      .filter((group) => group.topic === topic.id)
      .toSorted((a, b) => outputsOf(a).length - outputsOf(b).length);
    const writers = state.producers.filter((producer) => producer.topic === topic.id);
    // Reserve the status line in advance, so that the rows do not move when the first status caption appears.
    const hasStatus =
      state.registry !== null ||
      writers.some(({ source }) => source) ||
      state.groups.some((group) => outputsOf(group).includes(topic.id));

    // The last stable offset can be anywhere, so its label needs a line of its own, below the topic's name.
    const header = isStacked || isTransactional(state, log) ? 50 : 34;
    const besideY = y + header + (cellHeight - PLATE_HEIGHT) / 2;
    const producers = writers.map((producer, index) => ({
      producer,
      box: isStacked
        ? nextRow(PLATE_HEIGHT)
        : { x: 0, y: besideY + index * (PLATE_HEIGHT + 3), width: NAME_COLUMN, height: PLATE_HEIGHT },
    }));
    const cells = { y: y + header, height: cellHeight };
    const row = nextRow(header + cellHeight + (hasStatus ? LINE_HEIGHT : 0) + 5);
    y = Math.max(y, ...producers.map(({ box }) => box.y + box.height + gap));

    const readers = groups.map((group) => {
      const box = nextRow(isStacked ? 2 * PLATE_HEIGHT : PLATE_HEIGHT);
      if (group.external) y += EXTERNAL_HEIGHT + (isStacked ? 20 : 0);
      return { group, box, trackY: box.y + box.height - PLATE_HEIGHT };
    });
    const marks = [
      ...(isTransactional(state, log) ? [partition.lso] : []),
      ...groups.flatMap(({ offsets }) => offsets[0]?.committed ?? []),
    ];
    const axis = layoutAxis({ x, pitch, slots }, partition.leo, marks);
    return { log, box: { ...row, x: x - 8, width: width - x + 8 }, axis, cells, producers, readers };
  });
  return { isStacked, nameWidth: isStacked ? width : NAME_COLUMN, blocks, gap, bottom: y };
}
