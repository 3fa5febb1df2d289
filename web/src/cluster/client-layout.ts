// Places the producers and consumer groups of the cluster drawing.

import type { Group, Member, Producer } from "../contract";
import { clamp, type Box, type Point } from "../marks/geometry";
import { groupNotes } from "./entities";

/** `y` is the vertical center of the name. */
export interface ProducerLayout extends Point {
  producer: Producer;
  width: number;
  /** The number of caption lines that fit below the name. */
  lines: number;
}
/** `x` is the left edge, and `y` is the vertical center. */
export interface MemberLayout extends Box {
  member: Member;
}
export interface GroupLayout extends Box {
  group: Group;
  /** Empty in the stacked layout. */
  members: MemberLayout[];
}

export const PRODUCER_WIDTH = 136;
export const LINE_HEIGHT = 16;
/** The height of a heading such as "Producers". */
export const HEADING_HEIGHT = 22;
export const GROUP_TITLE_HEIGHT = 22;
const MEMBER_HEIGHT = { min: 17, max: 26 };
const MIN_GROUP_GAP = 4;
/** How many consumers share a line when there is not enough height to give each its own. */
const PACKED_MEMBERS = 3;

const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);

export function producersAbove(producers: Producer[], availableWidth: number): ProducerLayout[] {
  const fitting = Math.floor(availableWidth / (producers.some(({ source }) => source) ? PRODUCER_WIDTH : 112)) || 1;
  const across = Math.ceil(producers.length / Math.ceil(producers.length / fitting));
  const width = Math.min(220, Math.floor(availableWidth / across));
  return producers.map((producer, index) => ({
    producer,
    x: (index % across) * width,
    y: HEADING_HEIGHT + 14 + Math.floor(index / across) * 56,
    width: width - 8,
    lines: 2,
  }));
}

/** Spreads the producers beside the brokers' rows. If they do not fit there, they extend down as far as `floor`. */
export function producersBeside(producers: Producer[], x: number, floor: number, matrix: Box): ProducerLayout[] {
  const share = (floor - HEADING_HEIGHT) / producers.length;
  const apart = Math.floor(Math.max(36, Math.min(share, clamp(matrix.height / producers.length, 70, 124))));
  const centered = matrix.y + (matrix.height - apart * (producers.length - 1)) / 2 - 7;
  const top = Math.max(HEADING_HEIGHT + 14, Math.min(centered, floor + 14 - apart * producers.length));
  return producers.map((producer, index) => ({
    producer,
    x,
    y: Math.round(top + index * apart),
    width: PRODUCER_WIDTH,
    lines: Math.floor((apart - 20) / LINE_HEIGHT),
  }));
}

export function groupsBelow(groups: Group[], top: number, width: number): GroupLayout[] {
  let next = top + 12 + HEADING_HEIGHT;
  return groups.map((group) => {
    const box = { x: 0, y: next, width, height: 42 + groupNotes(group).length * LINE_HEIGHT };
    next += box.height;
    return { ...box, group, members: [] };
  });
}

/** Fits the groups into `area`, and centers them on the brokers' rows if the rows are taller. */
export function groupsBeside(groups: Group[], area: Box, matrix: Box, mayPack: boolean): GroupLayout[] {
  const titleHeight = (group: Group) => GROUP_TITLE_HEIGHT + groupNotes(group).length * LINE_HEIGHT;
  const linesOf = ({ members }: Group, across: number) => Math.max(1, Math.ceil(members.length / across));
  const allLines = (across: number) => sum(groups.map((group) => linesOf(group, across)));
  const [titles, gaps] = [sum(groups.map(titleHeight)), Math.max(1, groups.length - 1)];
  const room = area.height - titles - gaps * MIN_GROUP_GAP;
  const across = mayPack && allLines(1) * MEMBER_HEIGHT.min > room ? PACKED_MEMBERS : 1;
  const height = clamp(Math.floor((room - gaps * 8) / allLines(across)), MEMBER_HEIGHT.min, MEMBER_HEIGHT.max);
  const content = titles + allLines(across) * height;
  const matrixBottom = matrix.y + matrix.height;
  const gap = clamp(
    Math.floor((Math.min(area.height - 2, matrixBottom + 60 - area.y) - content) / gaps),
    MIN_GROUP_GAP,
    28,
  );
  const total = content + gap * (groups.length - 1);
  let next = Math.round(Math.max(area.y + 2, Math.min(matrix.y + (matrix.height - total) / 2, matrixBottom - total)));
  return groups.map((group) => {
    const box = { ...area, y: next, height: titleHeight(group) + linesOf(group, across) * height };
    next += box.height + gap;
    const width = Math.floor(area.width / Math.min(across, group.members.length));
    const members = group.members.map((member, index) => ({
      member,
      x: area.x + (index % across) * width,
      y: box.y + titleHeight(group) + (Math.floor(index / across) + 0.5) * height,
      width,
      height,
    }));
    return { ...box, group, members };
  });
}
