import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { LinkSwitch, PowerSwitch, ProcessingSlider } from "../cluster/controls";
import { isGroupApi, memberId, type TopicPartition } from "../cluster/entities";
import type { Group, GroupOffset, Id, Member, PartitionMove } from "../contract";
import { useCommands } from "../controls/commands";
import { BUTTON_PITCH, Controls, SLIDER_WIDTH } from "../marks/controls";
import { Drawing, Selectable, SelectionContext, Sized } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Messages, type MessageRoute } from "../marks/messages";
import { Chip, MachineBox, Ring } from "../marks/shapes";
import { partitionNames } from "../text/names";
import { focusGroup, focusLog, logsOf, useSubjects, type CloseUpProps } from "./focus";
import { GroupHeading, HEADING_HEIGHT, NARROW_COLUMN, PartitionHeading } from "./group-headings";
import { readersOf, SharedLog, sharedLogHeight, type PositionsProps } from "./group-positions";
import { HeartbeatReceiver } from "./heartbeat-receiver";
import { coordinatorOf, memberCaptions, memberRing, recentMoves } from "./member-status";
import { Progress, progressHeight, progressLabel } from "./progress";
import { SlideIn } from "./slide-in";

interface MembersProps extends PositionsProps {
  hide?: ("controlRoles" | "progress")[];
  /** The partition to show below the grid, unless another one is selected or highlighted. */
  watched?: Id;
}

type SizedProps = MembersProps & { width: number };

/** The distance between rows. The close-up of a partition is dropped if it would squeeze the rows below `compact`. */
const PITCH = { min: 18, compact: 26, comfortable: 36, max: 52 };
/** The target total height of the rows when the available height is unlimited. */
const UNLIMITED_ROWS_HEIGHT = 300;
/** Redelivered records stay marked until this many newer records follow them. */
const RECENT_RECORDS = 30;
/** Only the grid is drawn if less than this height is available, for example when two runs are compared. */
const LOW_STAGE = 240;

/** A consumer's power switch shares the last column with a partition, if columns are at least this wide. */
const SWITCH_FROM_COLUMN = 72;

const isSmall = (width: number) => width < 560;

/** Shows groups as grids of consumers (rows) and partitions (columns), with a close-up of one partition below. */
export function Members(props: MembersProps) {
  return <Sized>{(width, height) => <Picture {...props} width={width} height={height} />}</Sized>;
}

function Picture({ height, ...given }: SizedProps & { height: number }) {
  const props: SizedProps = height < LOW_STAGE ? { ...given, hide: ["controlRoles", "progress"] } : given;
  const { state, highlight, watched, hide, width } = props;
  const selected = useContext(SelectionContext)?.value;
  const group = focusGroup(state, useSubjects(highlight));
  const subjects = [selected, highlight?.startsWith("part:") && highlight, watched, highlight];
  const log = focusLog(
    state,
    subjects.flatMap((id) => id || []),
    group,
  );
  if (!group) return null;

  const readers = log ? readersOf(state, log.topic).length : 0;
  const closeUpHeight = (isTall: boolean) => (readers > 1 ? sharedLogHeight(readers) : progressHeight(isTall) + 4);
  const wanted = log && !hide?.includes("progress") ? closeUpHeight(false) : 0;
  const fits = (groups: Group[], pitch: number, below: number) => pitchOf(groups, props, height - below) >= pitch;
  const groups = fits(state.groups, PITCH.compact, wanted) ? state.groups : [group];
  const isTall = fits(groups, PITCH.comfortable, closeUpHeight(true));
  const below = wanted > 0 && fits(groups, PITCH.compact, wanted) ? closeUpHeight(isTall) : 0;
  const boards = computeLayout(groups, props, pitchOf(groups, props, height - below));
  const y = boards.at(-1)?.bottom ?? 0;
  const offsets = log && group.offsets[log.partition.id];
  return (
    <Drawing width={width} height={y + below} label="Consumer groups and their partition assignment">
      {boards.map((board) => (
        <GroupBoard key={`${board.group.id}/${board.group.topic}`} {...board} />
      ))}
      {below > 0 &&
        offsets &&
        (readers > 1 ? (
          <SharedLog {...props} log={log} y={y} />
        ) : (
          <CloseUp {...{ group, log, offsets, y, width, isTall }} />
        ))}
    </Drawing>
  );
}

interface PartitionProps {
  group: Group;
  log: TopicPartition;
  offsets: GroupOffset;
  y: number;
  width: number;
  isTall: boolean;
}

function CloseUp({ group, log: { partition }, offsets, y, width, isTall }: PartitionProps) {
  return (
    <g role="img" aria-label={`${group.id} on ${progressLabel(partition, offsets)}`}>
      <text class="name" y={y + (isTall ? 78 : 54)} data-testid="close-up">
        P{offsets.id}
      </text>
      <Progress
        {...{ partition, offsets, isTall }}
        x={42}
        y={y + 4}
        right={width}
        keepsRedelivered={partition.leo - (offsets.redelivered?.to ?? 0) < RECENT_RECORDS}
        isHighlighted
      />
    </g>
  );
}

const isAbout = (highlight: CloseUpProps["highlight"], group: Group, partition: number, owner: string | null) =>
  [`group:${group.id}`, `cons:${group.id}/${owner}`, `part:${group.topic}/${partition}`].includes(highlight ?? "");

/** On a phone, the group's heading is above the partitions' headings instead of beside them. */
const headHeight = (width: number) => HEADING_HEIGHT * (isSmall(width) ? 2 : 1);
const footHeight = ({ hide }: MembersProps) => (hide?.includes("controlRoles") ? 6 : 34);

/** Returns the largest distance between rows at which `groups` fit in `height`. */
function pitchOf(groups: Group[], props: SizedProps, height: number): number {
  if (isSmall(props.width)) return PITCH.max;
  const rows = groups.reduce((sum, { members }) => sum + members.length, 0);
  const free = height - groups.length * (headHeight(props.width) + footHeight(props));
  if (height === Infinity) return clamp(Math.floor(UNLIMITED_ROWS_HEIGHT / rows), PITCH.comfortable, PITCH.max);
  return clamp(Math.floor(free / Math.max(1, rows)), PITCH.min, PITCH.max);
}

type Board = ReturnType<typeof computeLayout>[number];

function computeLayout(groups: Group[], props: SizedProps, pitch: number) {
  const { state, t_us, highlight, passed, hide, width } = props;
  const [head, height] = [headHeight(width), pitch - (pitch > 40 ? 6 : 3)];
  const left = isSmall(width) ? 76 : clamp(Math.floor(width / 3), 250, 290);
  let bottom = 0;
  return groups.map((group) => {
    const [top, logs] = [bottom, logsOf(state, group)];
    const column = Math.floor((width - left - 4) / Math.max(1, logs.length));
    bottom += head + group.members.length * pitch + footHeight(props);
    return {
      ...{ group, logs, t_us, highlight, passed, width, top, bottom, height, left, column },
      hasCoordinator: !hide?.includes("controlRoles"),
      ringX: isSmall(width) ? 18 : 26,
      chip: { width: Math.min(40, column - 2), height: Math.min(isSmall(width) ? 22 : 26, height - 2) },
      moves: recentMoves(group, t_us).filter(({ partition, to }) => isAbout(highlight, group, partition, to)),
      columnX: (partition: number) => left + partition * column,
      rowY: (index: number) => top + head + index * pitch + height / 2,
    };
  });
}

function GroupBoard(board: Board) {
  const { group, logs, highlight, width, height, top, bottom, left, column, columnX, ringX, rowY } = board;
  const lastOwners = useLastOwners(board);
  const route: MessageRoute = (client, _, message) => {
    const index = group.members.findIndex((member) => memberId(group, member) === client);
    return index >= 0 && isGroupApi(message) ? `M${ringX} ${rowY(index)}V${bottom - 20}` : null;
  };
  const hasSlider = useCommands("processing") && board.hasCoordinator && !isSmall(width);
  return (
    <>
      <GroupHeading {...{ group, highlight }} x={0} y={top} width={isSmall(width) ? width : left} />
      {logs.map((log) => (
        <PartitionHeading
          {...{ group, log, highlight }}
          x={columnX(log.partition.id)}
          y={top + headHeight(width) - HEADING_HEIGHT}
          width={column}
        />
      ))}
      {group.members.map(({ state }, index) => (
        <MachineBox
          kind="consumer"
          x={0}
          y={rowY(index) - height / 2}
          width={width}
          height={height}
          isDown={state === "dead"}
        />
      ))}
      {group.members.map((member, index) => (
        <g key={member.id}>
          <MemberRow {...board} member={member} y={rowY(index)} lastOwners={lastOwners} />
          {column >= SWITCH_FROM_COLUMN && (
            <Controls>
              <PowerSwitch
                kind="consumerPower"
                target={memberId(group, member)}
                faults={member.faults}
                x={width - 20}
                y={rowY(index)}
              />
              {column >= SWITCH_FROM_COLUMN + BUTTON_PITCH && (
                <LinkSwitch
                  fault="cut"
                  target={memberId(group, member)}
                  faults={member.faults}
                  x={width - 20 - BUTTON_PITCH}
                  y={rowY(index)}
                />
              )}
            </Controls>
          )}
        </g>
      ))}
      {!isSmall(width) && board.moves.map((move) => <Handover {...board} move={move} />)}
      {board.hasCoordinator && (
        <HeartbeatReceiver
          {...coordinatorOf(group, highlight)}
          rings={group.members.map((_, index) => rowY(index))}
          x={ringX}
          y={bottom - 20}
          width={hasSlider ? width - SLIDER_WIDTH - 16 : width}
        />
      )}
      {board.hasCoordinator && board.passed && <Messages view={board.passed} route={route} />}
      {hasSlider && (
        <Controls>
          <ProcessingSlider group={group} x={width - SLIDER_WIDTH - 8} y={bottom - 20} />
        </Controls>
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

type Row = Board & { member: Member; y: number };

function MemberRow({ lastOwners, ...row }: Row & { lastOwners: LastOwners }) {
  const { group, member, y, t_us, highlight, passed, width, height, left, column, columnX, ringX, chip, moves } = row;
  const id = memberId(group, member);
  const taken = moves.filter(({ to, from }) => to === member.id && from !== null).map(({ partition }) => partition);
  const status = memberCaptions(member, t_us);
  const isTakingOver = status.words.length === 0 && taken.length > 0;
  const words = isTakingOver ? [`took over ${partitionNames(taken)}`, "new assignment"] : status.words;
  const name = fit(member.id, isSmall(width) ? left - ringX - 20 : 90, "name");
  const isStacked = isSmall(width) && words.length > 0 && member.assigned.length > 0;
  const captionX = isSmall(width) ? left : ringX + 26 + textWidth(name, "name");
  const spoken = [
    `${member.id} of ${group.id}`,
    words[0],
    member.assigned.length > 0 && `assigned ${partitionNames(member.assigned)}`,
  ];
  const chipOf = (partition: number) => {
    const last = lastOwners.get(partition);
    const isNew = last && last.owner !== member.id && group.offsets[partition]?.owner === member.id;
    const isHighlighted =
      moves.length > 0
        ? moves.some((move) => move.partition === partition)
        : isAbout(highlight, group, partition, member.id);
    return (
      <SlideIn key={partition} dy={isNew ? last.y - y : 0} passed={passed}>
        <Chip
          appearance={member.state === "dead" ? "held-gone" : isHighlighted ? "held highlight-fill" : "held"}
          x={columnX(partition)}
          y={isStacked ? y - 8 : y}
          {...chip}
          name={column < NARROW_COLUMN ? `${partition}` : `P${partition}`}
        />
      </SlideIn>
    );
  };
  return (
    <Selectable id={id} label={spoken.filter(Boolean).join(", ")} box={{ x: 0, y: y - height / 2, width, height }}>
      <g data-word="Session timeout">
        <Ring x={ringX} y={y} left={memberRing(group, member, t_us)} />
      </g>
      <text class={highlight === id ? "name now" : "name"} x={ringX + 16} y={y + 5}>
        {name}
      </text>
      <text
        class={status.isFaulty ? "bad" : highlight === id || isTakingOver ? "now" : undefined}
        data-word={member.state === "idle" ? "Idle consumer" : undefined}
        x={captionX}
        y={y + (isStacked ? 18 : 5)}
      >
        {fit(words, (isSmall(width) ? width : left) - captionX - 6)}
      </text>
      {member.state === "paused" && !status.isFaulty && !isSmall(width) && <Pause {...row} />}
      {member.assigned.map(chipOf)}
    </Selectable>
  );
}

/** Draws a pause marker in place of the partitions that a consumer has revoked. */
function Pause({ y, left, width, chip: { height } }: Row) {
  return (
    <g data-word="Eager rebalance">
      <Chip appearance="highlight-open pause" x={left} y={y} width={width - left - 36} height={height} />
      <path class="highlight-fill" d={`M${left + 12} ${y - 5}h3.5v10h-3.5zm6.5 0h3.5v10h-3.5z`} />
      <text class="now" x={left + 32} y={y + 4}>
        {fit(["all partitions revoked, not consuming", "not consuming"], width - left - 72)}
      </text>
    </g>
  );
}

/** Draws a placeholder in the previous owner's row and a line to the new owner. */
function Handover({ group: { members }, move, chip, columnX, rowY }: Board & { move: PartitionMove }) {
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
