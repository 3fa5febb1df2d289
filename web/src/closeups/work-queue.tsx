// Shows a share group beside other groups: which consumer works on which record, and which records are finished.

import { MEMBER_BUTTONS_WIDTH, MemberButtons } from "../cluster/controls";
import { groupType, memberId, type TopicPartition } from "../cluster/entities";
import type { Group, GroupOffset, Member } from "../contract";
import { Controls } from "../marks/controls";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { fit } from "../marks/measure";
import { NUMBERS_HEIGHT, Strip } from "../marks/strip";
import { count, number } from "../text/format";
import { logsOf, type CloseUpProps } from "./focus";
import { consumerCount, memberCaptions } from "./member-status";
import { Pointer } from "./progress";
import { leaderOf } from "./replica-status";
import "./closeups.css";

const HEADING_HEIGHT = 44;
const LOG = { x: 28, height: 34, minPitch: 38, maxPitch: 60 };
const LOG_ROW_HEIGHT = NUMBERS_HEIGHT + LOG.height + 28;
const MEMBER_HEIGHT = 22;
const MIN_MEMBER_WIDTH = 200;
const GROUP_GAP = 16;

type Props = CloseUpProps & { width: number };

const memberColumns = (width: number) => Math.max(1, Math.floor(width / MIN_MEMBER_WIDTH));

const groupHeight = ({ members, offsets }: Group, width: number) =>
  HEADING_HEIGHT + offsets.length * LOG_ROW_HEIGHT + Math.ceil(members.length / memberColumns(width)) * MEMBER_HEIGHT;

export function WorkQueue(props: CloseUpProps) {
  return (
    <div class="grows-down">
      <Sized>{(width) => <Picture {...props} width={width} />}</Sized>
    </div>
  );
}

function Picture(props: Props) {
  const { state, width } = props;
  const topOf = (index: number) =>
    state.groups.slice(0, index).reduce((sum, group) => sum + groupHeight(group, width) + GROUP_GAP, 0);
  return (
    <Drawing width={width} height={topOf(state.groups.length)} label="The records that each group is processing">
      {state.groups.map((group, index) => (
        <GroupWork key={group.id} {...props} group={group} y={topOf(index)} />
      ))}
    </Drawing>
  );
}

function GroupWork({ group, y, ...props }: Props & { group: Group; y: number }) {
  const { state, highlight, t_us, width } = props;
  const [id, columns, textWidth] = [`group:${group.id}`, memberColumns(width), width - MEMBER_BUTTONS_WIDTH - 8];
  const progress = `${number(group.processed)} processed, lag ${number(group.lag)}`;
  const membersY = y + HEADING_HEIGHT + group.offsets.length * LOG_ROW_HEIGHT;
  return (
    <>
      <Selectable id={id} label={`${group.id}, ${progress}`} box={{ x: -6, y, width: textWidth, height: 40 }}>
        <text class={highlight === id ? "name now" : "name"} y={y + 16} data-word={groupType(group)}>
          {fit([`${groupType(group)} ${group.id}`, group.id], textWidth, "name")}
        </text>
        <text y={y + 33}>{fit([`${consumerCount(group)}, ${progress}`, progress], textWidth)}</text>
      </Selectable>
      <Controls>
        <MemberButtons group={group} x={width - 4} y={y + 12} />
      </Controls>
      {logsOf(state, group).map((log, index) => (
        <Log key={log.part} {...{ group, log, width }} y={y + HEADING_HEIGHT + index * LOG_ROW_HEIGHT} />
      ))}
      {group.members.map((member, index) => {
        const [x, top] = [
          ((index % columns) * width) / columns,
          membersY + Math.floor(index / columns) * MEMBER_HEIGHT,
        ];
        const { words, isFaulty } = memberCaptions(member, t_us);
        const captions = words.length > 0 ? words : [activityOf(group, member)];
        const consumer = memberId(group, member);
        return (
          <Selectable
            key={consumer}
            id={consumer}
            label={`${group.id} ${member.id}, ${captions[0]}`}
            box={{ x: x - 6, y: top, width: width / columns, height: MEMBER_HEIGHT }}
          >
            <text class={highlight === consumer ? "label strong now" : "label strong"} x={x} y={top + 15}>
              {member.id}
            </text>
            <text class={isFaulty ? "bad" : undefined} x={x + 30} y={top + 15}>
              {fit(captions, width / columns - 40)}
            </text>
          </Selectable>
        );
      })}
    </>
  );
}

/** Returns the consumer of each record that has been delivered and is not finished. */
function heldRecords(group: Group, { locks = [], owner, committed, position }: GroupOffset): Map<number, string> {
  if (group.is_share) return new Map(locks.map(({ offset, member }) => [offset, member]));
  const first = committed ?? 0;
  return new Map(Array.from({ length: owner ? (position ?? 0) - first : 0 }, (_, i) => [first + i, owner ?? ""]));
}

function activityOf(group: Group, member: Member): string {
  const held = group.offsets.flatMap((offsets) =>
    [...heldRecords(group, offsets)].filter(([, id]) => id === member.id),
  );
  const [first] = held;
  if (!first) return "waiting for a record";
  return held.length > 1 ? `processing ${count(held.length, "record")}` : `processing offset ${number(first[0])}`;
}

/** Draws a partition from just before the group's oldest unfinished record. */
function Log({ group, log, y, width }: { group: Group; log: TopicPartition; y: number; width: number }) {
  const { id, start, hw, leo } = log.partition;
  const offsets = group.offsets[id];
  if (!offsets) return null;
  const [oldest, held] = [offsets.committed ?? start, heldRecords(group, offsets)];
  const pitch = clamp((width - LOG.x) / 16, LOG.minPitch, LOG.maxPitch);
  const slots = Math.floor((width - LOG.x) / pitch);
  const first = Math.max(start, Math.min(oldest - 1, leo - slots));
  const isDone = (offset: number) => offset < oldest || offsets.accepted?.includes(offset);
  const middle = y + NUMBERS_HEIGHT + LOG.height / 2;
  return (
    <>
      <text class="label strong" y={middle + 5}>
        P{id}
      </text>
      <Strip
        x={LOG.x}
        y={middle}
        height={LOG.height}
        end={Math.min(leo, first + slots)}
        {...{ pitch, first, start, hw }}
        cells={leaderOf(log.partition)?.tail}
        captionsOf={(offset) => (isDone(offset) ? ["done"] : [held.get(offset) ?? ""])}
        highlight={[...held.keys()]}
        isLeader={false}
        isNumbered
      />
      <Pointer
        kind="committed"
        name={group.is_share ? "Start offset" : "Committed offset"}
        offset={offsets.committed}
        x={LOG.x + (Math.max(oldest, first) - first) * pitch - 1}
        y={middle + LOG.height / 2 + 6}
        from={0}
        to={width}
      />
    </>
  );
}
