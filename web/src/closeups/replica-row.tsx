import { BrokerSwitches } from "../cluster/controls";
import { cellsOn, compactedOn } from "../cluster/entities";
import { LostCell } from "../marks/cell";
import { Selectable } from "../marks/drawing";
import { fit, textWidth } from "../marks/measure";
import { Ring, sessionLeft } from "../marks/shapes";
import { cellPath, Strip } from "../marks/strip";
import { number } from "../text/format";
import { processCaption } from "../text/names";
import { MissingRecords, cellBox, Cells } from "./cells";
import { FOLLOWER_HEIGHT, LEADER_HEIGHT, type RowProps } from "./replica-layout";
import { remarkOn, RemarkText } from "./replica-remark";
import { isStaleLeader, roleCaptions, unreplicatedSpan } from "./replica-status";

export function ReplicaRow(row: RowProps & { isHighlighted: boolean }) {
  const { partition, replica, broker, box, y, axis, ringX, isSmall, t_us, isHighlighted } = row;
  const fault = processCaption(broker?.faults ?? [], broker?.is_running ?? false, t_us);
  const role = isStaleLeader(row, broker, row.past) ? ["stale leader"] : roleCaptions(partition, replica);
  const remark = remarkOn(row);
  const [x, top] = [ringX + (isSmall ? 13 : 16), y - (isSmall ? 12 : 3)];
  const shortFault = processCaption(broker?.faults ?? [], broker?.is_running ?? false) ?? "";
  const caption = fault ? [broker?.is_running ? `${role.at(-1)}, ${fault}` : fault, shortFault] : role;
  const spoken = [
    `P${partition.id} on Broker ${replica.id}`,
    fault,
    role[0],
    `log end offset ${number(replica.leo)}`,
    remark?.words[0],
    remark?.detail,
  ];
  return (
    <>
      <Selectable id={`rep:${row.part}@${replica.id}`} label={spoken.filter(Boolean).join(", ")} box={box}>
        <Ring
          x={ringX}
          y={y}
          left={!broker || broker.is_fenced ? 0 : sessionLeft(t_us, broker.last_heartbeat_us, broker.session_us)}
        />
        <text class={isHighlighted ? "name now" : "name"} x={x} y={top}>
          Broker {replica.id}
        </text>
        <text
          class={fault ? "bad" : isHighlighted ? "now" : undefined}
          x={x}
          y={top + 16}
          data-word="Leader and follower"
        >
          {fit(caption, axis.x(0) - x - 6)}
        </text>
        <ReplicaLog {...row} />
        {partition.leader === replica.id && <EpochTick {...row} />}
        {remark && <RemarkText {...row} remark={remark} />}
        <text
          class={isSmall ? undefined : "end"}
          x={isSmall ? x : box.width - 14}
          y={isSmall ? top + 33 : y + 4}
          data-word="Log end offset (LEO)"
        >
          LEO{" "}
          <tspan class="label strong" data-testid={`leo-${replica.id}`}>
            {number(replica.leo)}
          </tspan>
        </text>
      </Selectable>
      {broker && <BrokerSwitches broker={broker} box={box} name={{ x: isSmall ? x + 12 : x, y: top - 4 }} />}
    </>
  );
}

function ReplicaLog({ partition, replica, broker, axis, y, tracked }: RowProps) {
  const isLeader = partition.leader === replica.id && Boolean(broker?.is_running);
  const cellRow = { axis, y, height: isLeader ? LEADER_HEIGHT : FOLLOWER_HEIGHT };
  const alone = unreplicatedSpan(partition, replica, broker);
  const leo = replica.leo ?? partition.hw;
  const highlight = replica.tail.filter(({ rec }) => tracked && rec === tracked.rec).map(({ offset }) => offset);
  return (
    <g data-word="Replica">
      {axis.x(leo) === axis.x(0) && (
        <Strip x={axis.x(0) - 4} y={y} pitch={0} height={cellRow.height} first={0} end={0} isLeader={isLeader} />
      )}
      <MissingRecords {...cellRow} from={0} to={replica.start} />
      <Cells
        {...cellRow}
        from={replica.start}
        to={leo}
        isLeader={isLeader}
        hw={partition.hw}
        highlight={highlight}
        isGap={compactedOn(replica)}
        cells={cellsOn(replica)}
      />
      {!alone && !partition.isr.includes(replica.id) && <MissingRecords {...cellRow} from={leo} to={partition.leo} />}
      {axis.offsets
        .filter((offset) => alone && alone.from <= offset && offset < alone.to)
        .map((offset) =>
          alone && offset < alone.lostTo ? (
            <LostCell {...cellBox(cellRow, offset)} />
          ) : (
            <path class="orphan on-disk" d={`${cellPath(cellBox(cellRow, offset), true)}z`} />
          ),
        )}
    </g>
  );
}

/** Marks the first offset of the log's latest leader epoch, if the epoch changes within `tail`. */
function EpochTick({ partition, replica: { tail }, axis, y, box, tracked }: RowProps) {
  const first = tail.findLast((cell, index) => cell.epoch > (tail[index - 1]?.epoch ?? Infinity));
  if (!first || !axis.offsets.includes(first.offset) || box.height < 68) return null;
  const [x, words] = [axis.x(first.offset) - 1, `epoch ${first.epoch}`];
  const end = x + 10 + textWidth(words);
  if (tracked || end >= (partition.hw > first.offset ? axis.x(partition.hw) : box.width)) return null;
  return (
    <>
      <path class="mark" d={`M${x} ${y - LEADER_HEIGHT / 2}v-10h5`} />
      <text x={x + 8} y={y - 22}>
        {words}
      </text>
    </>
  );
}
