// The headings of a group and of the partitions that it consumes.

import { MEMBER_BUTTONS_WIDTH, MemberButtons } from "../cluster/controls";
import type { TopicPartition } from "../cluster/entities";
import type { Group } from "../contract";
import { useCommands } from "../controls/commands";
import { Controls } from "../marks/controls";
import { Selectable } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { count, number } from "../text/format";
import { assignorOf, consumerCount } from "./member-status";
import { LagBar } from "./scaled-log";

export const HEADING_HEIGHT = 56;
/** Columns narrower than this show only the partition number. */
export const NARROW_COLUMN = 34;
/** In a wide heading, the + and − buttons stay this close to its left edge. */
const BUTTONS_RIGHT = 280;
const LAG_PX_PER_RECORD = 6;

interface HeadingProps extends Point {
  group: Group;
  width: number;
  highlight?: string | null;
}

/** Draws a group's heading. `summary` lists alternative captions for the last line (default: the group's lag). */
export function GroupHeading({ group, x, y, width, highlight, summary }: HeadingProps & { summary?: string[] }) {
  const [id, assignor, availableWidth] = [`group:${group.id}`, assignorOf(group), width - 12];
  const title = fit([`Consumer group ${group.id}`, group.id], availableWidth, "name");
  const groupId = `group.id=${group.id}`;
  const lag = `total lag ${number(group.lag)}`;
  const words = summary ?? [`${consumerCount(group)}, ${lag}`, lag];
  const buttonsWidth = useCommands("members") ? MEMBER_BUTTONS_WIDTH : 0;
  const right = buttonsWidth ? Math.min(availableWidth, BUTTONS_RIGHT) : availableWidth;
  return (
    <>
      <Selectable id={id} label={`${group.id}, ${words[0]}`} box={{ x: x - 6, y, width, height: HEADING_HEIGHT - 2 }}>
        <text class={highlight === id ? "name now" : "name"} x={x} y={y + 16}>
          {title}
        </text>
        <text x={x} y={y + 32} data-word="Assignment strategy">
          {fit([...(assignor ? [`${groupId}, ${assignor} assignor`] : []), groupId], availableWidth)}
        </text>
        <text x={x} y={y + 48}>
          {fit(words, right - buttonsWidth)}
        </text>
      </Selectable>
      <Controls>
        <MemberButtons group={group} x={x + right} y={y + 44} />
      </Controls>
    </>
  );
}

/** Draws a partition's name and the group's lag on it. The lag grows even while no consumer is assigned. */
export function PartitionHeading({ group, log, x, y, width, highlight }: HeadingProps & { log: TopicPartition }) {
  const { id, records } = log.partition;
  const { lag = null, owner } = group.offsets[id] ?? {};
  const isHighlighted = highlight === `part:${log.part}` || highlight === `topic:${log.topic.id}`;
  const name = width < NARROW_COLUMN ? `${id}` : `P${id}`;
  const indent = textWidth(name, "strong") + 6;
  const lagText = `lag ${number(lag)}`;
  const words = owner === null ? [`${lagText}, no consumer`, ...(lag ? [] : ["no consumer"]), lagText] : [lagText];
  return (
    <Selectable
      id={`part:${log.part}`}
      label={`P${id}, ${count(records, "record")}, ${words[0]}`}
      box={{ x: x - 6, y, width, height: HEADING_HEIGHT - 2 }}
    >
      <text class={isHighlighted ? "label strong now" : "label strong"} x={x} y={y + 16}>
        {name}
      </text>
      <text x={x + indent} y={y + 16}>
        {fit([count(records, "record"), ""], width - indent - 8)}
      </text>
      <text class={isHighlighted ? "now" : undefined} x={x} y={y + 32} data-word="Offset and lag">
        {fit([...words, number(lag), ""], width - 3)}
      </text>
      <LagBar {...{ lag, isHighlighted, x }} y={y + 43} pitch={LAG_PX_PER_RECORD} maxWidth={width - 10} />
    </Selectable>
  );
}
