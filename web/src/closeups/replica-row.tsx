import { compactedOn, replicaLag, type TopicPartition } from "../cluster/entities";
import type { Broker, Cell, Event, Replica } from "../contract";
import { Selectable } from "../marks/drawing";
import type { Box } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Ring, sessionLeft } from "../marks/shapes";
import { cellPath, LostCell, Strip } from "../marks/strip";
import { count, duration, number, SECOND } from "../text/format";
import { faultCaption } from "../text/names";
import { lastOf, ofKind } from "../simulation/view";
import type { Axis } from "./axis";
import { MissingRecords, cellBox, Cells } from "./cells";
import { pendingReplicas, behindFor, isLost, roleCaptions, unreplicatedTail } from "./replica-status";

/** One replica of a partition and its position in the drawing. */
export interface Row extends TopicPartition {
  replica: Replica;
  broker: Broker | undefined;
  box: Box;
  /** The vertical center. */
  y: number;
}

/** Layout shared by all rows. */
export interface Columns {
  axis: Axis;
  ringX: number;
  /** Compact layout: the log end offset goes below the name, and remarks go below the strip. */
  isSmall: boolean;
}

type RowProps = Row & Columns & { t_us: number; isHighlighted: boolean; tracked: Cell | undefined; past: Event[] };

/** How long a row keeps showing its remark about a truncation or an ISR expansion. */
const RECENT_EVENT_US = 5 * SECOND;

export const LEADER_HEIGHT = 34;
export const FOLLOWER_HEIGHT = 26;

export function ReplicaRow(row: RowProps) {
  const { partition, replica, broker, box, y, axis, ringX, isSmall, t_us, isHighlighted } = row;
  const [fault, role, remark] = [
    faultCaption(broker?.faults ?? [], t_us),
    roleCaptions(partition, replica),
    remarkOn(row),
  ];
  const [x, top] = [ringX + (isSmall ? 13 : 16), y - (isSmall ? 12 : 3)];
  const shortFault = faultCaption(broker?.faults ?? []) ?? "";
  const caption = fault ? [broker?.is_running ? `${fault}, ${role.at(-1)}` : fault, shortFault] : role;
  const spoken = [
    `P${partition.id} on Broker ${replica.id}`,
    fault,
    role[0],
    `log end ${number(replica.leo)}`,
    remark?.words[0],
  ];
  const leo = <tspan data-testid={`leo-${replica.id}`}>{number(replica.leo)}</tspan>;
  return (
    <Selectable id={`rep:${row.part}@${replica.id}`} label={spoken.filter(Boolean).join(", ")} box={box}>
      <Ring
        x={ringX}
        y={y}
        left={!broker || broker.is_fenced ? 0 : sessionLeft(t_us, broker.last_heartbeat_us, broker.session_us)}
      />
      <text class="name" x={x} y={top}>
        Broker {replica.id}
      </text>
      <text class={fault ? "bad" : isHighlighted ? "now" : undefined} x={x} y={top + 18}>
        {fit(caption, axis.x(0) - x - 6)}
      </text>
      <ReplicaLog {...row} />
      {partition.leader === replica.id && <EpochTick {...row} />}
      {remark && <RemarkText {...row} {...remark} />}
      {isSmall ? (
        <text x={x} y={top + 34}>
          log end {leo}
        </text>
      ) : (
        <g class="end">
          <text class="label strong" x={box.width - 20} y={top}>
            {leo}
          </text>
          <text x={box.width - 20} y={top + 18}>
            log end
          </text>
        </g>
      )}
    </Selectable>
  );
}

function ReplicaLog({ partition, replica, broker, axis, y, tracked }: RowProps) {
  const isLeader = partition.leader === replica.id && Boolean(broker?.is_running);
  const cellRow = { axis, y, height: isLeader ? LEADER_HEIGHT : FOLLOWER_HEIGHT };
  const alone = unreplicatedTail(partition, replica, broker);
  const leo = replica.leo ?? partition.hw;
  const highlight = replica.tail.filter(({ rec }) => rec === tracked?.rec).map(({ offset }) => offset);
  return (
    <>
      {axis.x(leo) === axis.x(0) && (
        <Strip x={axis.x(0) - 4} y={y} pitch={0} height={cellRow.height} first={0} end={0} isLeader={isLeader} />
      )}
      <MissingRecords {...cellRow} from={0} to={replica.start} />
      <Cells
        {...cellRow}
        from={replica.start}
        to={alone[0]?.offset ?? leo}
        isLeader={isLeader}
        hw={partition.hw}
        highlight={highlight}
        isGap={compactedOn(replica)}
      />
      {alone.length === 0 && !partition.isr.includes(replica.id) && (
        <MissingRecords {...cellRow} from={leo} to={partition.leo} />
      )}
      {alone
        .filter(({ offset }) => axis.offsets.includes(offset))
        .map((cell) =>
          isLost(partition, cell) ? (
            <LostCell {...cellBox(cellRow, cell.offset)} />
          ) : (
            <path class="orphan" d={cellPath(cellBox(cellRow, cell.offset), true)} />
          ),
        )}
    </>
  );
}

/** Marks the first offset of the log's latest leader epoch, if the epoch changes within `tail`. */
function EpochTick({ partition, replica: { tail }, axis, y, box, tracked }: RowProps) {
  const first = tail.findLast((cell, index) => cell.epoch > (tail[index - 1]?.epoch ?? Infinity));
  if (!first || !axis.offsets.includes(first.offset) || box.height < 76) return null;
  const [x, words] = [axis.x(first.offset) - 1, `epoch ${first.epoch}`];
  const end = x + 10 + textWidth(words);
  const hasSpace = !tracked && end < (partition.hw > first.offset ? axis.x(partition.hw) : box.width);
  return (
    <>
      <path class="mark" d={`M${x} ${y - LEADER_HEIGHT / 2}v-11h5`} />
      {hasSpace && (
        <text x={x + 8} y={y - 24}>
          {words}
        </text>
      )}
    </>
  );
}

interface Remark {
  /** Alternative captions, longest first. */
  words: string[];
  isBad?: boolean;
  /** The remaining fraction of `replica.lag.time.max.ms`. */
  left?: number;
}

function remarkOn({ part, topic, partition, replica, broker, t_us, past }: RowProps): Remark | null {
  const alone = unreplicatedTail(partition, replica, broker);
  if (alone.some((cell) => isLost(partition, cell))) return { words: ["written, then lost", "lost"], isBad: true };
  if (alone.length > 0) return { words: ["never copied", "no copy", "alone"], isBad: true };
  if (partition.leader === replica.id) {
    if (partition.leo <= partition.hw) return null;
    const [wait, [first, second]] = [count(partition.leo - partition.hw, "waits", "wait"), pendingReplicas(partition)];
    return { words: first ? [`${wait} for ${second ? "copies" : `Broker ${first.id}`}`, wait] : [wait] };
  }
  const notable = ofKind(past, "log.truncated", "isr.expanded").filter(
    (event) =>
      event.t_us > Math.max(0, t_us - RECENT_EVENT_US) && event.d.part === part && event.d.broker === replica.id,
  );
  if (!partition.isr.includes(replica.id)) {
    const truncated = lastOf(notable, "log.truncated")?.recs.length;
    if (truncated) return { words: [`dropped ${count(truncated, "record")}`, `dropped ${number(truncated)}`] };
    const lacks = replicaLag(partition, replica);
    return { words: lacks > 0 ? [`left ISR, ${number(lacks)} missing`, "left ISR"] : ["left ISR"] };
  }
  const behind_us = behindFor(partition, replica, t_us);
  if (behind_us === null) return lastOf(notable, "isr.expanded") ? { words: ["joined ISR"] } : null;
  return { words: [`behind for ${duration(behind_us)}`, duration(behind_us)], left: 1 - behind_us / topic.lag_max_us };
}

/**
 * Places a remark so that it does not cross the high watermark line: to the right of the strips or, in the compact
 * layout, below the strip on the side with more space.
 */
function RemarkText({ partition, replica, axis, box, y, isSmall, words, isBad, left }: RowProps & Remark) {
  const [start, hw, end] = [axis.x(0), axis.x(partition.hw), axis.x(Math.max(partition.leo, replica.leo ?? 0))];
  const own = axis.x(replica.leo ?? 0) + 12;
  const isAtOwnEnd = isBad && own + textWidth(words[0] ?? "") + 6 < hw;
  // Unreplicated records lie to the right of the high watermark line, so put their remark on that side.
  const isAbove = isBad && (replica.leo ?? 0) > partition.hw;
  const [from, to] = !isSmall
    ? [isAtOwnEnd ? own : end + 12, box.width - 68]
    : !isAbove && hw - start > box.width - hw
      ? [start, hw - 4]
      : [hw + 6, box.width - 4];
  const [x, middle] = [from + (left === undefined ? 0 : 18), isSmall ? y + 28 : y];
  return (
    <>
      {left !== undefined && <Ring x={from + 6} y={middle} left={left} />}
      <text class={isBad ? "bad" : undefined} x={x} y={middle + 4}>
        {fit(words, to - x)}
      </text>
    </>
  );
}
