// Shows several consumer groups at different positions in the same logs.

import { partitionsOf, type TopicPartition } from "../cluster/entities";
import type { Event, Group, State, Topic } from "../contract";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Strip } from "../marks/strip";
import { ofKind } from "../simulation/view";
import { count, number } from "../text/format";
import type { CloseUpProps } from "./focus";
import { GroupHeading, HEADING_HEIGHT } from "./group-headings";
import { consumerCount } from "./member-status";
import { leaderOf } from "./replica-status";
import { capacityFor } from "./scaled-log";
import "./closeups.css";

export interface PositionsProps extends CloseUpProps {
  /** Past `consumer.positioned` events, which give the starting offset of a group with `auto.offset.reset=latest`. */
  past?: Event[];
}

const LOG = { x: 42, height: 24, capacity: 14, minCell: 6 };
const GROUP_ROW_HEIGHT = 19;
/** Space is reserved for this many groups, so that nothing moves when one is added. */
const RESERVED_GROUPS = 3;

export const readersOf = ({ groups }: State, topic: Topic) => groups.filter((group) => group.topic === topic.id);
export const sharedLogHeight = (groups: number) => LOG.height + 10 + groups * GROUP_ROW_HEIGHT;

/** Draws the partitions of the first group's topic, each with the position of every group that consumes it. */
export function GroupPositions(props: PositionsProps) {
  return <Sized>{(width, height) => <Picture {...props} width={width} height={height} />}</Sized>;
}

function Picture({ height, ...props }: PositionsProps & { width: number; height: number }) {
  const { state, highlight, width } = props;
  const logs = partitionsOf(state).filter(({ topic }) => topic.id === state.groups[0]?.topic);
  const groups = logs[0] ? readersOf(state, logs[0].topic) : [];
  const groupRows = Math.max(RESERVED_GROUPS, groups.length);
  const columns = width < 560 ? 1 : groupRows;
  const top = Math.ceil(groups.length / columns) * HEADING_HEIGHT + 4;
  const pitch = clamp(
    Math.floor((height - top) / logs.length),
    sharedLogHeight(groupRows),
    sharedLogHeight(groupRows) + 24,
  );
  const shown = logs.length * pitch <= height - top ? logs : logs.slice(0, Math.max(1, (height - top - 20) / pitch));
  const [bottom, omitted] = [top + shown.length * pitch, logs.length - shown.length];
  const total = logs.reduce((sum, { partition }) => sum + partition.records, 0);
  const summaryOf = (group: Group) => {
    const read = `read ${number(group.delivered - group.duplicates)} of ${count(total, "record")}`;
    return [`${consumerCount(group)}, ${read}`, read];
  };
  return (
    <Drawing width={width} height={bottom + (omitted > 0 ? 20 : 0)} label="The position of each consumer group">
      {groups.map((group, index) => (
        <GroupHeading
          {...{ group, highlight }}
          x={((index % columns) * width) / columns}
          y={Math.floor(index / columns) * HEADING_HEIGHT}
          width={width / columns}
          summary={summaryOf(group)}
        />
      ))}
      {shown.map((log, index) => (
        <SharedLog {...props} log={log} y={top + index * pitch} />
      ))}
      {omitted > 0 && <text y={bottom + 14}>and {count(omitted, "more partition")}</text>}
    </Drawing>
  );
}

type LogProps = PositionsProps & { log: TopicPartition; y: number; width: number };

/** Draws a whole partition from offset 0, with one row below it for each group. */
export function SharedLog(props: LogProps) {
  const { state, highlight, log, y, width } = props;
  const { id, start, hw, leo } = log.partition;
  const capacity = capacityFor(Math.max(...log.topic.partitions.map((each) => each.leo)), LOG.capacity);
  const pitch = (width - LOG.x - (width < 560 ? 56 : 170)) / capacity;
  const xOf = (offset: number) => LOG.x + offset * pitch - 1;
  const [middle, endX] = [y + 2 + LOG.height / 2, xOf(leo)];
  const isHighlighted = [`part:${log.part}`, `topic:${log.topic.id}`].includes(highlight ?? "");
  return (
    <>
      <Selectable
        id={`part:${log.part}`}
        label={`P${id}, log end offset ${leo}`}
        box={{ x: -6, y, width: width + 6, height: LOG.height + 4 }}
      >
        <text class={isHighlighted ? "name now" : "name"} y={middle + 5}>
          P{id}
        </text>
        {pitch >= LOG.minCell ? (
          <Strip
            x={LOG.x}
            y={middle}
            height={LOG.height}
            first={0}
            end={leo}
            {...{ pitch, start, hw }}
            cells={leaderOf(log.partition)?.tail}
            captionsOf={(offset) => (pitch > textWidth(String(capacity)) + 8 ? [String(offset)] : [])}
            isLeader={false}
          />
        ) : (
          <rect class="copy" x={xOf(start)} y={y + 2} width={endX - xOf(start)} height={LOG.height} />
        )}
        <text x={endX + 12} y={middle + 4} data-word="Log end offset (LEO)">
          {fit([`log end offset ${number(leo)}`, `LEO ${number(leo)}`], width - endX - 12)}
        </text>
      </Selectable>
      {readersOf(state, log.topic).map((group, index) => (
        <GroupRow key={group.id} {...props} group={group} xOf={xOf} y={y + LOG.height + 6 + index * GROUP_ROW_HEIGHT} />
      ))}
    </>
  );
}

/** Draws a group's position, and a line under the records that the group has read. */
function GroupRow({ group, log, past = [], highlight, xOf, y, width }: LogProps & GroupRowProps) {
  const offsets = group.offsets[log.partition.id];
  if (!offsets) return null;
  const { owner, position, committed } = offsets;
  const offset = position ?? committed;
  const reset = ofKind(past, "consumer.positioned").findLast(
    ({ d }) => d.group === group.id && d.part === log.part && d.why === "latest",
  );
  const first = group.config["auto.offset.reset"] === "latest" ? (reset?.d.offset ?? offset) : log.partition.start;
  const x = xOf(offset ?? 0);
  const place =
    offset === null ? "no position yet" : `${position === null ? "committed" : "position"} ${number(offset)}`;
  const name = fit(group.id, 90, "strong");
  const isHighlighted = highlight === `group:${group.id}`;
  const isLeft = x + 12 + textWidth(name, "strong") > width;
  const words = [`${place}, ${owner ?? "unassigned"}`, place, offset === null ? "" : number(offset), ""];
  return (
    <Selectable
      id={`group:${group.id}`}
      label={`${group.id} on P${offsets.id}, ${words[0]}`}
      box={{ x: LOG.x - 12, y: y - 2, width: width - LOG.x + 12, height: GROUP_ROW_HEIGHT }}
    >
      {offset !== null && first !== null && first < offset && !isLeft && (
        <path class={isHighlighted ? "highlight" : "bracket"} d={`M${xOf(first)} ${y + 1}v7H${x - 6}`} />
      )}
      {offset !== null && (
        <path
          class={`${position === null ? "committed" : "position"}${isHighlighted ? " is-highlighted" : ""}`}
          data-word={position === null ? "Committed offset" : "Position"}
          d={`M${x} ${y + 1}l6 10h-12z`}
        />
      )}
      <text class={isLeft ? "end" : undefined} x={x + (isLeft ? -12 : 12)} y={y + 12}>
        <tspan class={isHighlighted ? "label strong now" : "label strong"}>{name}</tspan>{" "}
        {fit(words, (isLeft ? x : width - x) - 18 - textWidth(name, "strong"))}
      </text>
    </Selectable>
  );
}

interface GroupRowProps {
  group: Group;
  xOf(offset: number): number;
}
