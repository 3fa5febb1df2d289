import { useLayoutEffect, useRef } from "preact/hooks";
import { memberId, type TopicPartition } from "../cluster/entities";
import type { Group, Member, Move } from "../contract";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Chip, MachineBox, Ring } from "../marks/shapes";
import { count, number } from "../text/format";
import { partitionNames } from "../text/names";
import { focusGroup, focusLog, logsOf, useSubjects, type CloseUpProps } from "./focus";
import { SlideIn } from "./slide-in";
import { HeartbeatReceiver } from "./heartbeat-receiver";
import { coordinatorOf, recentMoves, MEMBER_CAPTIONS, memberRing, memberProblem } from "./member-status";
import { POINTER_HEIGHT, Progress, progressHeight, progressLabel } from "./progress";

interface MembersProps extends CloseUpProps {
  hide?: ("controlRoles" | "progress")[];
}

/** Rows shrink so that all groups fit in this height. A row never gets smaller than its text. */
const TARGET_HEIGHT = 380;
/** A full-length lag bar represents this many records, or the largest partition lag if that is greater. */
const FULL_LAG = 20;
/** Columns narrower than this show only the partition number. */
const NARROW_COLUMN = 34;

/** Shows every group as a grid of consumers (rows) and partitions (columns), with a close-up of one partition below. */
export function Members(props: MembersProps) {
  return <Sized>{(width) => <Picture {...props} width={width} />}</Sized>;
}

function Picture(props: MembersProps & { width: number }) {
  const { state, highlight, hide, width } = props;
  const subjects = useSubjects(highlight);
  const group = focusGroup(state, subjects);
  const log = hide?.includes("progress") ? undefined : focusLog(state, subjects, group);
  const offsets = log && group?.offsets[log.partition.id];
  const others = state.groups.flatMap((other) =>
    log && other !== group && other.topic === log.topic.id
      ? { group: other.id, position: other.offsets[log.partition.id]?.position ?? null }
      : [],
  );
  const boards = computeLayout(props, TARGET_HEIGHT - others.length * POINTER_HEIGHT);
  const y = boards.at(-1)?.bottom ?? 0;
  const x = state.groups.length > 1 ? 64 : 42;
  return (
    <Drawing
      width={width}
      height={y + (offsets ? progressHeight() + others.length * POINTER_HEIGHT + 4 : 0)}
      label="Consumer groups and their partitions"
    >
      {boards.map((board) => (
        <GroupBoard key={`${board.group.id}/${board.group.topic}`} {...board} />
      ))}
      {group && offsets && (
        <g role="img" aria-label={`${group.id} on ${progressLabel(log.partition, offsets)}`}>
          <text class="label strong" y={y + 53}>
            P{offsets.id}
          </text>
          {state.groups.length > 1 && <text y={y + 69}>{fit(group.id, x - 10)}</text>}
          <Progress
            x={x}
            y={y + 4}
            right={width}
            partition={log.partition}
            offsets={offsets}
            others={others}
            isHighlighted={isAbout(highlight, group, offsets.id, offsets.owner)}
          />
        </g>
      )}
    </Drawing>
  );
}

const isAbout = (highlight: CloseUpProps["highlight"], group: Group, partition: number, owner: string | null) =>
  [`group:${group.id}`, `cons:${group.id}/${owner}`, `part:${group.topic}/${partition}`].includes(highlight ?? "");

type Board = ReturnType<typeof computeLayout>[number];

function computeLayout(
  { state, t_us, highlight, passed, hide, width }: MembersProps & { width: number },
  targetHeight: number,
) {
  const [isSmall, hasCoordinator] = [width < 560, !hide?.includes("controlRoles")];
  const [head, footer] = [isSmall ? 44 : 32, hasCoordinator ? 40 : 12];
  const rows = state.groups.reduce((sum, { members }) => sum + members.length, 0);
  const pitch = isSmall
    ? 56
    : clamp(Math.floor((targetHeight - state.groups.length * (head + footer)) / Math.max(1, rows)), 28, 56);
  const height = pitch - (pitch > 44 ? 8 : 4);
  const worst = Math.max(FULL_LAG, ...state.groups.flatMap(({ offsets }) => offsets.map(({ lag }) => lag ?? 0)));
  const left = isSmall ? (state.groups.length > 1 ? 84 : 76) : clamp(Math.floor(width / 4), 220, 260);
  let bottom = 0;
  return state.groups.map((group) => {
    const [top, logs] = [bottom, logsOf(state, group)];
    const column = Math.floor((width - left - 4) / Math.max(1, logs.length));
    bottom += head + group.members.length * pitch + footer;
    return {
      ...{
        group,
        logs,
        t_us,
        highlight,
        passed,
        width,
        isSmall,
        hasCoordinator,
        top,
        bottom,
        height,
        left,
        column,
        worst,
      },
      isCompared: state.groups.length > 1,
      ringX: isSmall ? 18 : 26,
      chip: { width: Math.min(40, column - 2), height: Math.min(isSmall ? 22 : 26, height - 4) },
      moves: recentMoves(group, t_us).filter(({ partition, to }) => isAbout(highlight, group, partition, to)),
      columnX: (partition: number) => left + partition * column,
      rowY: (index: number) => top + head + index * pitch + height / 2,
    };
  });
}

function GroupBoard(board: Board) {
  const { group, logs, highlight, width, height, bottom, ringX, rowY } = board;
  const lastOwners = useLastOwners(board);
  return (
    <>
      <GroupName {...board} />
      {logs.map((log) => (
        <ColumnName {...board} log={log} />
      ))}
      {group.members.map(({ state }, index) => (
        <MachineBox x={0} y={rowY(index) - height / 2} width={width} height={height} isDown={state === "dead"} />
      ))}
      {group.members.map((member, index) => (
        <MemberRow key={member.id} {...board} member={member} y={rowY(index)} lastOwners={lastOwners} />
      ))}
      {!board.isSmall && board.moves.map((move) => <Handover {...board} move={move} />)}
      {board.hasCoordinator && (
        <HeartbeatReceiver
          {...coordinatorOf(group, highlight)}
          rings={group.members.map((_, index) => rowY(index))}
          x={ringX}
          y={bottom - 24}
          width={width}
        />
      )}
    </>
  );
}

/** Maps each partition to its most recent owner and the vertical center of that owner's row. */
type LastOwners = Map<number, { owner: string; y: number }>;

/**
 * Remembers each partition's last owner and that owner's row, where the handover animation starts. The state cannot
 * provide the row, because the previous owner may have left the group.
 */
function useLastOwners({ group, t_us, passed, rowY }: Board): LastOwners {
  const lastOwners = useRef<LastOwners>(new Map()).current;
  useLayoutEffect(() => void (passed?.isJump && lastOwners.clear()), [t_us]);
  useLayoutEffect(() => {
    for (const { id, owner } of group.offsets) {
      const row = group.members.findIndex((member) => member.id === owner);
      if (owner && row >= 0) lastOwners.set(id, { owner, y: rowY(row) });
    }
  });
  return lastOwners;
}

/** The group's heading. With several groups, it also shows how many records the group has received. */
function GroupName(board: Board) {
  const { group, logs, left } = board;
  const [got, all] = [
    number(group.delivered - group.duplicates),
    number(logs.reduce((sum, { partition }) => sum + partition.hw, 0)),
  ];
  const words = board.isCompared
    ? [`got ${got} of ${all} records`, `${got} of ${all}`]
    : [count(group.members.length, "consumer")];
  return (
    <Heading
      {...board}
      id={`group:${group.id}`}
      font="name"
      names={[group.id]}
      words={words}
      x={0}
      availableWidth={left}
    />
  );
}

function ColumnName({ log, ...board }: Board & { log: TopicPartition }) {
  const { id, leo } = log.partition;
  const offsets = board.group.offsets[id];
  const words =
    offsets?.owner === null
      ? [`no reader, ${number(offsets.lag)} behind`, "no reader"]
      : [count(leo, "record"), number(leo)];
  return (
    <Heading
      {...board}
      id={`part:${log.part}`}
      font="strong"
      names={[`P${id}`, `${id}`]}
      words={words}
      x={board.columnX(id)}
      availableWidth={board.column}
    />
  );
}

type HeadingProps = Board & {
  id: string;
  font: "name" | "strong";
  names: string[];
  words: string[];
  x: number;
  availableWidth: number;
};

function Heading({ id, font, names, words, x, availableWidth, top, isSmall, highlight }: HeadingProps) {
  const name = availableWidth < NARROW_COLUMN ? (names.at(-1) ?? "") : fit(names, availableWidth - 4, font);
  const indent = isSmall ? 0 : textWidth(name, font) + 6;
  return (
    <Selectable
      id={id}
      label={`${names[0]}, ${words[0]}`}
      box={{ x: x - 6, y: top, width: availableWidth, height: isSmall ? 42 : 28 }}
    >
      <text class={`label ${font}${highlight === id ? " now" : ""}`} x={x} y={top + 19}>
        {name}
      </text>
      <text x={x + indent} y={top + (isSmall ? 35 : 19)}>
        {availableWidth >= NARROW_COLUMN && fit([...words, ""], availableWidth - indent - 8)}
      </text>
    </Selectable>
  );
}

function MemberRow({ member, y, lastOwners, ...board }: Board & { member: Member; y: number; lastOwners: LastOwners }) {
  const { group, t_us, highlight, width, height, left, ringX, isSmall, moves } = board;
  const id = memberId(group, member);
  const taken = moves.filter(({ to, from }) => to === member.id && from !== null).map(({ partition }) => partition);
  const problem = memberProblem(member, t_us);
  const words = problem
    ? [problem]
    : taken.length > 0
      ? [`takes over ${partitionNames(taken)}`, "takes over"]
      : MEMBER_CAPTIONS[member.state];
  const name = fit(member.id, isSmall ? left - ringX - 20 : 90, "name");
  const isStacked = isSmall && words.length > 0 && member.assigned.length > 0;
  const captionX = isSmall ? left : ringX + 26 + textWidth(name, "name");
  const spoken = [
    `${member.id} of ${group.id}`,
    words[0],
    member.assigned.length > 0 && `holds ${partitionNames(member.assigned)}`,
  ];
  return (
    <Selectable id={id} label={spoken.filter(Boolean).join(", ")} box={{ x: 0, y: y - height / 2, width, height }}>
      <Ring x={ringX} y={y} left={memberRing(group, member, t_us)} />
      <text class="name" x={ringX + 16} y={y + 5}>
        {name}
      </text>
      <text
        class={problem ? "bad" : highlight === id || taken.length > 0 ? "now" : undefined}
        x={captionX}
        y={y + (isStacked ? 18 : 5)}
      >
        {fit(words, (isSmall ? width : left) - captionX - 6)}
      </text>
      {member.assigned.map((partition) => {
        const last = lastOwners.get(partition);
        const isNew = last && last.owner !== member.id && group.offsets[partition]?.owner === member.id;
        return (
          <AssignedPartition
            key={partition}
            {...board}
            member={member}
            partition={partition}
            y={isStacked ? y - 8 : y}
            dy={isNew ? last.y - y : 0}
          />
        );
      })}
    </Selectable>
  );
}

/** Draws an assigned partition and its lag. */
function AssignedPartition({
  member,
  partition,
  y,
  dy,
  ...board
}: Board & { member: Member; partition: number; y: number; dy: number }) {
  const { group, highlight, passed, moves, chip, column, columnX, worst, isCompared } = board;
  const [x, lag] = [columnX(partition), group.offsets[partition]?.lag ?? 0];
  const isHighlighted =
    moves.length > 0
      ? moves.some((move) => move.partition === partition)
      : isAbout(highlight, group, partition, member.id);
  const longest = clamp(column - (isCompared ? 170 : 140), 0, 100);
  const bar = longest > 0 && lag > 0 ? Math.max(2, (longest * lag) / worst) : 0;
  const indent = chip.width + (bar > 0 ? bar + 20 : 6);
  // With several groups, call the lag "uncommitted". The group's heading may read "got 39 of 39", which "2 behind"
  // would seem to contradict.
  const words = [`${number(lag)} ${isCompared ? "uncommitted" : "behind"}`, `lag ${number(lag)}`, number(lag), ""];
  return (
    <>
      <SlideIn dy={dy} passed={passed}>
        <Chip
          appearance={member.state === "dead" ? "held-gone" : isHighlighted ? "held highlight-fill" : "held"}
          x={x}
          y={y}
          {...chip}
          name={column < NARROW_COLUMN ? `${partition}` : `P${partition}`}
        />
      </SlideIn>
      {bar > 0 && (
        <rect
          class={isHighlighted ? "lag highlight-fill" : "lag"}
          x={x + chip.width + 12}
          y={y - 4}
          width={bar}
          height={8}
          rx={1}
        />
      )}
      {lag > 0 && (
        <text class={isHighlighted ? "now" : undefined} x={x + indent} y={y + 4}>
          {fit(words, column - indent - 2)}
        </text>
      )}
    </>
  );
}

/** Draws a placeholder in the previous owner's row and a line to the new owner. */
function Handover({ group: { members }, move, chip, columnX, rowY }: Board & { move: Move }) {
  const [from, to] = [members.findIndex(({ id }) => id === move.from), members.findIndex(({ id }) => id === move.to)];
  if (from < 0 || to < 0 || from === to) return null;
  const [x, clear] = [columnX(move.partition), Math.sign(to - from) * (chip.height / 2 + 4)];
  return (
    <>
      <Chip appearance={members[from]?.state === "dead" ? "held-gone" : "late"} x={x} y={rowY(from)} {...chip} />
      <path class="highlight-next" d={`M${x + chip.width / 2} ${rowY(from) + clear}V${rowY(to) - clear}`} />
    </>
  );
}
