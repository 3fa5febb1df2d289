// Computes the layout of the cluster drawing, with a row per broker and a column per partition. The wide layout has
// producers on the left and groups on the right. The stacked layout has producers on top and each consumer below its
// partition.

import type { Broker, State } from "../contract";
import { clamp, type Box } from "../marks/geometry";
import { textWidth } from "../marks/measure";
import {
  groupsBelow,
  groupsBeside,
  HEADING_HEIGHT,
  LINE_HEIGHT,
  producersAbove,
  producersBeside,
  PRODUCER_WIDTH,
  type GroupLayout,
  type ProducerLayout,
} from "./client-layout";
import { partitionsOf, roleNote, type TopicPartition } from "./entities";

/** `controlRoles` are the controllers, the coordinators and the Schema Registry. `records` are the logs' contents. */
export type HiddenPart = "records" | "producers" | "groups" | "controlRoles" | "acks" | "lag" | Fact;

/** A line below the partition headings, with one value per partition. */
export type Fact = "key" | "isr" | "hw" | "leo";

export interface Column extends TopicPartition {
  x: number;
  /** The offset of the leftmost cell. */
  first: number;
}
/** A broker's row. `y` is the vertical position of the broker's name and of its logs. */
export interface Row {
  broker: Broker;
  box: Box;
  y: number;
}

export interface ClusterLayout {
  isStacked: boolean;
  width: number;
  /** The top edge of the cluster's headings. */
  headingsY: number;
  facts: Fact[];
  /** A hidden fact keeps its line, so that the rows do not move when it appears. */
  hide: HiddenPart[];
  matrix: Box;
  /** The width available for a broker's name. */
  headWidth: number;
  /** The x coordinate of the brokers' session rings, or `null` if they do not fit. */
  ringX: number | null;
  rowGap: number;
  columnWidth: number;
  /** The number of cells (records) drawn for each log. `pitch` is the distance between cells. */
  cells: number;
  pitch: number;
  leaderHeight: number;
  followerHeight: number;
  /** Whether the rows have room for the offsets above the leaders' cells. */
  isNumbered: boolean;
  /** The distance from a row's `y` to the baseline of its replicas' captions. */
  captionDrop: number;
  columns: Column[];
  rows: Row[];
  producers: ProducerLayout[];
  groups: GroupLayout[];
  /** The bottom edge of the rows and groups. */
  bottom: number;
}

const STACKED_BELOW = 800;
const RINGS_FROM = 480;
/** Groups are wider in the live cluster, which has longer group and member ids. */
const GROUP_WIDTH = { sim: 156, live: 184 };
const NARROWEST_COLUMN = 34;
/** In columns at least this wide, each replica's caption includes its log end offset. */
export const WIDE_COLUMN = 124;
/** The height of the topic and partition headings. */
const HEADINGS_HEIGHT = 44;
/** The width at the left and right edges for the lines from the Schema Registry. */
const REGISTRY_MARGIN = 14;
const FOOTER_HEIGHT = { roles: 62, withRegistry: 78 };
/** The tracked record's name fits between two rows only if their gap is at least this high. */
export const NAMED_GAP = 18;

export function layoutCluster(state: State, availableWidth: number, height: number, hide: HiddenPart[]): ClusterLayout {
  const producers = hide.includes("producers") ? [] : state.producers;
  const groups = hide.includes("groups") ? [] : state.groups;
  const hasFooter = !hide.includes("controlRoles");
  const hasRegistry = hasFooter && state.registry !== null;
  const logs = partitionsOf(state);

  const inset = hasRegistry ? REGISTRY_MARGIN : 0;
  const groupWidth = Math.max(
    GROUP_WIDTH[state.src],
    ...groups.map(({ role }) => (role ? textWidth(roleNote(role)) : 0)),
  );
  const sides = [producers.length && inset + PRODUCER_WIDTH, groups.length && inset + groupWidth] as const;
  const { isStacked, left, right, headWidth } = margins(availableWidth, logs.length, ...sides);
  const columnWidth = Math.max(
    NARROWEST_COLUMN,
    Math.floor((availableWidth - left - right - headWidth - 2) / Math.max(1, logs.length)),
  );
  const width = Math.max(availableWidth, left + headWidth + columnWidth * logs.length + 2 + right);
  const stripWidth = columnWidth - (columnWidth > 100 ? 16 : 8);
  // The narrowest columns have only two cells, so that each still has room for its letter.
  const cells = clamp(Math.floor(stripWidth / (stripWidth > 160 ? 22 : 16)), stripWidth < 39 ? 2 : 3, 12);
  const columns = logs.map((log, index) => {
    const end = Math.max(log.partition.leo, ...log.partition.replicas.map(({ leo }) => leo ?? 0));
    return { ...log, x: left + headWidth + index * columnWidth, first: Math.max(0, end - cells) };
  });

  const above = isStacked ? producersAbove(producers, availableWidth) : [];
  const headingsY = Math.max(0, ...above.map(({ y, lines }) => y + lines * LINE_HEIGHT + 22));
  const floor = height - (hasFooter ? FOOTER_HEIGHT[hasRegistry ? "withRegistry" : "roles"] : 2);
  const below = isStacked ? bottomOf(groupsBelow(groups, 0, width)) : 0;
  const room = Math.min(floor - below - headingsY - HEADINGS_HEIGHT, isStacked ? 96 * state.brokers.length : Infinity);
  const facts = factsOf(logs, columnWidth, room, state.brokers.length);
  const top = headingsY + HEADINGS_HEIGHT + facts.length * LINE_HEIGHT;
  const { rowHeight, rowGap, leaderHeight } = rowSize(state.brokers.length, room - facts.length * LINE_HEIGHT);
  const isNumbered = rowHeight >= 56;
  const matrix = {
    x: left,
    y: top,
    width: width - left - right,
    height: Math.max(0, state.brokers.length * (rowHeight + rowGap) - rowGap),
  };
  const rows = state.brokers.map((broker, index) => {
    const y = top + index * (rowHeight + rowGap);
    return {
      broker,
      box: { ...matrix, y, height: rowHeight },
      y: y + Math.round(rowHeight / 2) - (isNumbered ? 2 : 7),
    };
  });

  const side = { y: HEADING_HEIGHT, height: floor - HEADING_HEIGHT };
  const placedGroups = isStacked
    ? groupsBelow(groups, bottomOf([matrix]), width)
    : groupsBeside(groups, { ...side, x: width - inset - groupWidth, width: groupWidth }, matrix, state.src === "sim");
  return {
    isStacked,
    width,
    headingsY,
    facts,
    hide,
    matrix,
    headWidth,
    ringX: availableWidth >= RINGS_FROM ? left + 18 : null,
    rowGap,
    columnWidth,
    cells,
    pitch: Math.min(36, Math.floor(stripWidth / cells)),
    leaderHeight,
    followerHeight: Math.max(12, leaderHeight - 6),
    isNumbered,
    captionDrop: leaderHeight / 2 + 14,
    columns,
    rows,
    // The footer is empty below the producers, so the producers can extend into it.
    producers: isStacked ? above : producersBeside(producers, inset, height - (hasRegistry ? 20 : 0), matrix),
    groups: placedGroups,
    bottom: bottomOf([matrix, ...placedGroups]),
  };
}

const bottomOf = (boxes: Box[]) => Math.max(0, ...boxes.map(({ y, height }) => y + height));

function margins(availableWidth: number, columns: number, producerWidth: number, groupWidth: number) {
  const isCrowded = availableWidth - 500 < columns * 110;
  const left = producerWidth && producerWidth + (isCrowded ? 36 : 72);
  const right = groupWidth && groupWidth + (isCrowded ? 40 : 60);
  const headWidth = textWidth("Broker 0", "name") + (availableWidth < RINGS_FROM ? 22 : isCrowded ? 44 : 56);
  const isStacked =
    availableWidth < STACKED_BELOW || left + headWidth + columns * NARROWEST_COLUMN + 2 + right > availableWidth;
  return isStacked ? { isStacked, headWidth, left: 0, right: 0 } : { isStacked, headWidth, left, right };
}

function factsOf(logs: TopicPartition[], columnWidth: number, room: number, brokers: number): Fact[] {
  if (logs.length === 0) return [];
  const hasDominantKey = logs.some(
    ({ partition: { top_key, records } }) => top_key && top_key.records >= Math.max(4, records / 2),
  );
  const fits = (lines: number, rowHeight: number) => room - lines * LINE_HEIGHT >= rowHeight * brokers;
  // If one key dominates a partition, a line names that key. This line replaces another one if possible, so that the
  // brokers' rows do not move when it appears.
  const lines = columnWidth < WIDE_COLUMN && fits(3, 68) ? 3 : fits(2, 50) ? 2 : Number(hasDominantKey);
  const facts: Fact[] = hasDominantKey ? ["key", "isr", "hw"] : ["isr", "hw", "leo"];
  return facts.slice(0, lines);
}

function rowSize(brokers: number, room: number) {
  const share = (room + NAMED_GAP) / Math.max(1, brokers);
  const rowGap = share >= 50 + NAMED_GAP ? clamp(Math.floor(share / 5), NAMED_GAP, 36) : 4;
  const rowHeight = clamp(Math.floor((room + rowGap) / Math.max(1, brokers)) - rowGap, 36, 88);
  return { rowHeight, rowGap, leaderHeight: rowHeight >= 58 ? 24 : rowHeight >= 44 ? 18 : 14 };
}

export const rowOf = ({ rows }: ClusterLayout, broker?: number | null) => rows.find((row) => row.broker.id === broker);
export const columnOf = ({ columns }: ClusterLayout, part?: string) => columns.find((column) => column.part === part);

/** Returns the horizontal center of an offset's cell, or of the nearest visible cell. */
export const cellX = ({ pitch, cells }: ClusterLayout, { x, first }: Column, offset: number) =>
  x + (clamp(offset - first, 0, cells - 1) + 0.5) * pitch - 1;
