// Lays out the introduction's drawing: the producer, a column of brokers with one log each, and a column of consumers.
// In a narrow drawing, the producer is above the brokers.

import type { Broker, Fault, Group, Member, Partition, Replica, State } from "../../../contract";
import type { DrawingProps } from "../../../guide/figure";
import { SLIDER_WIDTH } from "../../../marks/controls";
import { clamp, curve, type Box, type Point } from "../../../marks/geometry";

export interface SketchProps extends DrawingProps {
  /** Calls the broker's box "log", and does not call checkout a producer. */
  isFirst?: boolean;
  hasController?: boolean;
  /** Draws the consumers' sessions, and calls them a group. */
  hasGroup?: boolean;
  /** The fault that a broker's power switch injects. Default: a crash. */
  switchedOff?: Fault;
}

export type SketchPart = SketchProps & { layout: SketchLayout };

export interface LogRow {
  broker: Broker;
  partition: Partition;
  replica: Replica;
  box: Box;
  /** The left edge and the vertical center of the cell with the offset `first`. */
  cells: Point;
  first: number;
  /** The `first` of the partition's replicas that are not far behind, whose offsets line up. */
  sharedFirst: number;
}

export interface ConsumerRow {
  group: Group;
  member: Member;
  /** The group's name while each group has one consumer for one partition. */
  name: string;
  box: Box;
}

export type SketchLayout = ReturnType<typeof layoutSketch>;

export const CELL_HEIGHT = 32;
export const MARKER_HEIGHT = 18;
/** The height of a line of text above a column. */
const HEADING_HEIGHT = 28;
const CONSUMER_HEIGHT = 72;
const GAP = 10;
/** `Replica.tail` describes this many records. */
const MAX_CELLS = 12;
/** A replica that is far behind stops scrolling, and keeps this many records in view. */
const KEPT_CELLS = 3;

export function layoutSketch(state: State, width: number, { hasController = false, hasRate = false }) {
  const { groups, brokers } = state;
  const isNarrow = width < 560;
  const partitions = state.topics[0]?.partitions ?? [];
  const [isShared, isReplicated] = [partitions.length > 1 && groups.length > 0, (state.topics[0]?.rf ?? 1) > 1];
  const sideWidth = isNarrow ? (hasController ? 78 : 100) : 128;
  const left = isNarrow ? 18 : hasRate ? SLIDER_WIDTH + 20 : 140;
  const right = groups.length > 0 || hasController ? width - sideWidth - (isNarrow ? 16 : 40) : width;
  const top = (isNarrow ? 62 : 0) + (isShared || isReplicated ? HEADING_HEIGHT : 0);
  const room = right - left - 26;
  const capacity = clamp(Math.floor(room / (isNarrow ? 27 : 36)), 3, MAX_CELLS);
  const rowHeight = 92 + groups.length * MARKER_HEIGHT;

  const members = groups.flatMap((group) => group.members.map((member) => ({ group, member })));
  const columnHeight = (rows: number, height: number) => rows * (height + GAP) - GAP;
  const height = Math.max(columnHeight(brokers.length, rowHeight), columnHeight(members.length, CONSUMER_HEIGHT));
  /** Spreads boxes evenly over the height of the columns. */
  const rowY = (index: number, rows: number, rowHeight: number) =>
    top + Math.round(((index + 0.5) * (height + GAP)) / rows - (rowHeight + GAP) / 2);

  const logs = brokers.flatMap((broker, index): LogRow[] => {
    const partition = partitions.find(({ replicas }) => replicas.some(({ id }) => id === broker.id));
    const replica = partition?.replicas.find(({ id }) => id === broker.id);
    if (!partition || !replica) return [];
    const box = { x: left, y: rowY(index, brokers.length, rowHeight), width: right - left, height: rowHeight };
    const end = Math.max(...partition.replicas.map(({ leo }) => leo ?? 0));
    const sharedFirst = Math.max(0, end - capacity);
    const first = clamp((replica.leo ?? 0) - KEPT_CELLS, 0, sharedFirst);
    const cells = { x: left + 14, y: box.y + 64 };
    return [{ broker, partition, replica, box, cells, first, sharedFirst }];
  });
  const side = (index: number, rows: number) => ({
    x: width - sideWidth,
    y: rowY(index, rows, CONSUMER_HEIGHT),
    width: sideWidth,
    height: CONSUMER_HEIGHT,
  });
  const consumers = members.map(({ group, member }, index): ConsumerRow => ({
    group,
    member,
    name: isShared ? member.id : group.id,
    box: side(index, members.length),
  }));
  const middle = logs[Math.floor(logs.length / 2)]?.cells.y ?? 0;
  const producer = { x: 0, y: isNarrow ? 0 : middle - 26, width: 108, height: 52 };
  return {
    isNarrow,
    isShared,
    isReplicated,
    width,
    height: top + height + 2,
    headingY: top - 10,
    sideX: width - sideWidth,
    pitch: Math.floor(room / capacity),
    producer,
    slider: isNarrow ? { x: producer.width + 16, y: 26 } : { x: 0, y: producer.y + producer.height + 18 },
    controller: hasController ? side(0, 1) : null,
    logs,
    consumers,
  };
}

/** Returns the path from the producer to a log. */
export function pathToLog({ isNarrow, producer }: SketchLayout, { box, cells }: LogRow): string {
  if (isNarrow) return `M8 ${producer.height}V${cells.y - 10}q0 10 10 10`;
  return curve({ x: producer.width, y: producer.y + producer.height / 2 }, { x: box.x, y: cells.y });
}

/** Returns the path from a log to a box in the right column. */
export const pathFromLog = ({ box, cells }: LogRow, to: Box) =>
  curve({ x: box.x + box.width, y: cells.y }, { x: to.x, y: to.y + to.height / 2 });
