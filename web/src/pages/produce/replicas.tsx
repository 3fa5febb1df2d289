// Stages 5 and 6: each partition's leader and followers.

import { brokerOf, leaderOf } from "../../closeups/replica-status";
import { brokerProblem, type TopicPartition } from "../../cluster/entities";
import type { Partition, Replica } from "../../contract";
import { Selectable } from "../../marks/drawing";
import { line, type Box } from "../../marks/geometry";
import { fit, textWidth } from "../../marks/measure";
import { MachineBox } from "../../marks/shapes";
import { NUMBERS_HEIGHT, Strip } from "../../marks/strip";
import { number } from "../../text/format";
import type { Layout } from "./layout";

type Props = Layout & TopicPartition;

const PADDING = 8;
const GAP = 4;

function followerBox({ followers, row }: Layout, { id, leader, replicas }: Partition, broker: number): Box {
  const [area, ids] = [row(followers, id), replicas.map(({ id }) => id).filter((id) => id !== leader)];
  const pitch = (area.width + GAP) / ids.length;
  return { ...area, x: area.x + ids.toSorted().indexOf(broker) * pitch, width: pitch - GAP };
}

/** Divides a replica's box into a line of text and the log below it. */
function contentsOf({ x, y, width, height }: Box) {
  const isNumbered = height >= 52;
  const above = 16 + (isNumbered ? NUMBERS_HEIGHT : 0);
  const cell = Math.min(22, height - above - 6);
  const top = y + (height - cell - above) / 2;
  const log = { x: x + PADDING, y: top + above + cell / 2, width: width - 2 * PADDING, height: cell };
  return { ...log, textY: top + 11, isNumbered };
}

/** Returns the path along which the tracked record is replicated to `broker`. */
export function replicationPath(layout: Layout, broker: number, isRequest = false): string | null {
  const partition = layout.progress.log?.partition;
  if (!partition) return null;
  const { x, y } = contentsOf(followerBox(layout, partition, broker));
  const [leader, follower] = [
    { x: layout.leader.x + layout.leader.width - PADDING, y },
    { x: x + PADDING, y },
  ];
  return isRequest ? line(follower, leader) : line(leader, follower);
}

export function Replicas(props: Props) {
  const { part, partition, progress } = props;
  const box = props.row(props.leader, partition.id);
  const y = box.y + box.height / 2;
  const isReplicated = progress.log?.part === part && progress.holders.size > 1;
  return (
    <>
      <Leader {...props} box={box} />
      <path
        class={isReplicated ? "highlight" : "thread"}
        d={line({ x: box.x + box.width, y }, { x: props.followers.x, y })}
      />
      {partition.replicas
        .filter(({ id }) => id !== partition.leader)
        .map((replica) => (
          <Follower {...props} replica={replica} />
        ))}
    </>
  );
}

const trackedOffsets = ({ progress }: Layout, replica?: Replica) =>
  replica?.tail.filter(({ rec }) => rec === progress.rec).map(({ offset }) => offset) ?? [];

function Leader(props: Props & { box: Box }) {
  const { part, partition, view, box, isWide } = props;
  const { id, leo, hw } = partition;
  const [leader, broker] = [leaderOf(partition), brokerOf(view.state, partition.leader)];
  const problem = broker ? brokerProblem(broker) : "offline";
  const { x, y, textY, width, height, isNumbered } = contentsOf(box);
  const name = leader ? `${isWide ? "" : `P${id} on `}Broker ${leader.id}` : `P${id}`;
  const [end, mark] = [number(leo), number(hw)];
  const captions = [`LEO ${end}, high watermark ${mark}`, `LEO ${end}`];
  const segment = leader?.segments.at(-1) ?? 0;
  const pitch = 24;
  const first = Math.max(0, leo - Math.floor((width - (isWide ? 76 : 0)) / pitch));
  const cellX = (offset: number) => x + (offset - first) * pitch;
  const label = `P${id}, ${leader ? `led by Broker ${leader.id}` : "offline"}, log end offset ${leo}, high watermark ${hw}`;
  return (
    <g data-word="Leader and follower">
      <MachineBox {...box} isDown={!broker?.is_running} />
      <Selectable id={`part:${part}`} label={label} box={box}>
        <text class="label strong" data-kind="broker" x={x} y={textY}>
          {name}
        </text>
        <text class={problem ? "end bad" : "end"} x={x + width} y={textY} data-testid={`leo-${id}`}>
          {fit(problem ?? [...captions, ""], width - textWidth(name, "strong") - 6)}
        </text>
        {leader && (
          <>
            <Strip
              {...{ x, y, pitch, height, first, hw }}
              end={leo}
              highlight={trackedOffsets(props, leader)}
              cells={leader.tail}
              isNumbered={isNumbered}
              isLeader
            />
            {segment > first && <path class="mark" d={`M${cellX(segment) - 1} ${y - height / 2 - 2}v${height + 5}`} />}
            {isWide && (
              <text class="end" x={x + width} y={y + 5} data-word="Segment">
                {fit([`segment ${number(segment)}`, ""], 76)}
              </text>
            )}
          </>
        )}
      </Selectable>
    </g>
  );
}

function Follower(props: Props & { replica: Replica }) {
  const { part, partition, replica, view } = props;
  const [box, broker] = [followerBox(props, partition, replica.id), brokerOf(view.state, replica.id)];
  const { x, y, textY, width, height } = contentsOf(box);
  const isInSync = partition.isr.includes(replica.id);
  const problem = (broker && brokerProblem(broker)) ?? (isInSync ? null : "not in ISR");
  const [name, pitch, end] = [`Broker ${replica.id}`, 16, replica.leo ?? 0];
  const first = Math.max(0, partition.leo - Math.floor(width / pitch));
  const label = `P${partition.id} on ${name}, follower, ${problem ?? "in the ISR"}`;
  return (
    <g data-word={isInSync ? "ISR" : undefined}>
      <MachineBox {...box} isDown={!broker?.is_running} />
      <Selectable id={`rep:${part}@${replica.id}`} label={label} box={box}>
        <text class="on-light" x={x} y={textY}>
          {fit([name, `B${replica.id}`], width)}
        </text>
        {problem ? (
          <text class="bad" x={x} y={y + 4}>
            {fit(problem, width + PADDING - 2)}
          </text>
        ) : (
          <Strip
            {...{ x, y, pitch, height, first, end }}
            highlight={trackedOffsets(props, replica)}
            cells={replica.tail}
            isLeader={false}
          />
        )}
      </Selectable>
    </g>
  );
}

export function TopicCaption({ logs, leader, width, isWide }: Layout) {
  const topic = logs[0]?.topic;
  if (!topic) return null;
  const [name, x, y] = [`Topic ${topic.id}`, leader.x, leader.y + leader.height];
  const caption = `replication factor ${topic.rf}${isWide ? " (LEO: log end offset; ISR: in-sync replicas)" : ""}`;
  return (
    <Selectable
      id={`topic:${topic.id}`}
      label={`${name}, ${caption}`}
      box={{ x: x - 6, y, width: width - x + 6, height: 24 }}
    >
      <text x={x} y={y + 17}>
        <tspan class="label strong">{name}</tspan>
        <tspan dx={8}>{caption}</tspan>
      </text>
    </Selectable>
  );
}
