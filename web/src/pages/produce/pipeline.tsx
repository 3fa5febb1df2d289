// Draws the producer's batches and the partition leaders that receive them.

import { brokerProblem, partitionsOf, type TopicPartition } from "../../cluster/entities";
import type { Broker, Event, Producer, Replica } from "../../contract";
import { Drawing, Selectable } from "../../marks/drawing";
import { Flights, type Flight } from "../../marks/flights";
import { clamp, curve, line, type Point } from "../../marks/geometry";
import { fit, textWidth } from "../../marks/measure";
import { MachineBox, Ring } from "../../marks/shapes";
import { Strip } from "../../marks/strip";
import { count, duration, number } from "../../text/format";
import { faultCaption, partitionOf } from "../../text/names";
import { lastOf, type View } from "../../simulation/view";
import type { RecordProgress } from "./record-progress";

interface PipelineProps {
  view: View;
  progress: RecordProgress;
  producer: Producer;
  width: number;
}

const HEAD = 60;
const BATCH_X = 30;
const BATCH_WIDTH = 150;

type ComputedLayout = ReturnType<typeof computeLayout>;

/** Batches are placed to the left of the brokers, or above them in the compact layout. */
function computeLayout(props: PipelineProps) {
  const {
    view: { state },
    producer,
    width,
  } = props;
  const logs = partitionsOf(state).filter(({ topic }) => topic.id === producer.topic);
  const isSmall = width < 800;
  const brokerPitch = isSmall ? 56 : 80;
  const batchPitch = isSmall ? 36 : Math.max(40, (state.brokers.length * brokerPitch) / logs.length);
  const batchY = (partition: number) => Math.round((isSmall ? 40 : HEAD - 6) + (partition + 0.5) * batchPitch);
  const [left, top] = isSmall ? [0, batchY(logs.length) - 14] : [Math.round(width * 0.4), 0];
  const brokerY = (id: number) =>
    top + HEAD - 6 + (state.brokers.findIndex((broker) => broker.id === id) + 0.5) * brokerPitch;
  const first = left + (isSmall ? 94 : 112);
  const column = Math.floor((width - first) / logs.length);
  const pitch = column < 100 ? 14 : 22;
  const connectionPath = (partition: number, broker: number) =>
    isSmall
      ? `M-4 ${batchY(partition)}q-8 0-8 8V${brokerY(broker) - 8}q0 8 12 8`
      : curve({ x: BATCH_X + BATCH_WIDTH + 124, y: batchY(partition) }, { x: left, y: brokerY(broker) });
  return {
    ...{ ...props, logs, isSmall, left, top, column, pitch, batchY, brokerY, connectionPath },
    slots: clamp(Math.floor((column - 10) / pitch), 1, 12),
    boxHeight: brokerPitch - (isSmall ? 4 : 12),
    height: Math.max(top + HEAD + state.brokers.length * brokerPitch - 8, batchY(logs.length - 1) + 26),
    columnX: (partition: number) => first + partition * column,
  };
}

export function Pipeline(props: PipelineProps) {
  const layout = computeLayout(props);
  const { view, progress, logs, width, height, isSmall, connectionPath } = layout;
  return (
    <Drawing width={width} height={height} label="The producer’s batches and the leaders of the partitions">
      {!isSmall &&
        logs.map(
          ({ partition: { id, leader } }) => leader !== null && <path class="thread" d={connectionPath(id, leader)} />,
        )}
      <Sender {...layout} />
      {logs.map((log) => (
        <OpenBatch {...layout} {...log} />
      ))}
      {view.state.brokers.map((broker) => (
        <BrokerBox {...layout} broker={broker} />
      ))}
      {logs.map((log) => (
        <Column {...layout} {...log} />
      ))}
      {(progress.isOpen || (progress.isAwaitingRetry && !progress.redirected)) && progress.request && (
        <path class="highlight" d={connectionPath(partitionOf(progress.request.d.part), progress.request.d.to)} />
      )}
      {progress.isAwaitingRetry && progress.redirected && (
        <path
          class="highlight-next"
          d={connectionPath(partitionOf(progress.redirected.d.part), progress.redirected.d.to)}
        />
      )}
      <Flights view={view} route={(event) => route(layout, event)} />
    </Drawing>
  );
}

function Sender({ producer, progress: { isOpen, request, acked }, view }: ComputedLayout) {
  const problem = faultCaption(producer.faults) ?? producer.error;
  const response =
    acked &&
    (acked.d.base_offset === null ? "asked for no answer" : `heard “written” after ${duration(acked.d.latency_us)}`);
  const isResponseInFlight = !view.isJump && view.seq === acked?.seq;
  const words =
    problem ??
    (isOpen && request
      ? `waiting for ${duration(view.t_us - request.t_us)}`
      : (response ?? "fills one batch for each partition"));
  return (
    <Selectable
      id={`prod:${producer.id}`}
      label={`Producer ${producer.id}, ${words}`}
      box={{ x: -8, y: -4, width: 240, height: 46 }}
    >
      <text class="name" y={15}>
        {fit(producer.id, 220, "name")}
      </text>
      <text class={problem ? "bad" : isOpen ? "now" : isResponseInFlight ? "after-response" : undefined} y={33}>
        {fit(words, 230)}
      </text>
    </Selectable>
  );
}

/** Draws a partition's newest batch. The bracket represents `batch.size`, and the ring counts down `linger.ms`. */
function OpenBatch({
  part,
  partition: { id },
  producer,
  progress,
  view,
  batchY,
  width,
}: ComputedLayout & TopicPartition) {
  const batches = producer.batches.filter((batch) => batch.part === part);
  const [batch, y] = [batches.at(-1), batchY(id)];
  const [size, linger_us] = [Number(producer.config["batch.size"]), Number(producer.config["linger.ms"]) * 1000];
  const length = Math.min(BATCH_WIDTH, width - 160);
  const [captionX, age_us] = [BATCH_X + length + 10, view.t_us - (batch?.opened_us ?? 0)];
  const isLingering = batch?.to === null && age_us < linger_us;
  const fill = batch && fit([`${number(batch.bytes)} of ${number(size)} bytes`, count(batch.bytes, "byte")], 110);
  const time = isLingering
    ? `${duration(linger_us - age_us)} left`
    : batch?.to === null
      ? "ready to go"
      : `${count(batches.length, "batch", "batches")} sent`;
  const pitch = batch ? Math.max(3, (length - 8) * Math.min(1, batch.bytes / size)) / batch.recs.length : 0;
  return (
    <g
      role="img"
      aria-label={`Batch for P${id}: ${batch ? `${count(batch.recs.length, "record")}, ${fill}, ${time}` : "empty"}`}
    >
      <text class={progress.log?.part === part ? "label strong now" : "label strong"} y={y + 5}>
        P{id}
      </text>
      <path class="bracket" d={`M${BATCH_X + 5.5} ${y - 14.5}h-5v29h5m${length - 11} 0h5v-29h-5`} />
      {batch?.recs.map((rec, index) => (
        <rect
          class={rec === progress.rec ? "highlight-fill" : "record"}
          x={BATCH_X + 4 + index * pitch}
          y={y - 11}
          width={Math.max(1, pitch - 1)}
          height={22}
        />
      ))}
      <text x={captionX} y={y + (batch ? -4 : 4)}>
        {fill ?? "no open batch"}
      </text>
      {isLingering && <Ring x={captionX + 6} y={y + 9} left={1 - age_us / linger_us} />}
      {batch && (
        <text x={captionX + (isLingering ? 18 : 0)} y={y + 13}>
          {time}
        </text>
      )}
    </g>
  );
}

function BrokerBox({ broker, left, width, boxHeight, brokerY, isSmall }: ComputedLayout & { broker: Broker }) {
  const [x, y, problem] = [left + (isSmall ? 12 : 20), brokerY(broker.id), brokerProblem(broker)];
  const box = { x: left, y: y - boxHeight / 2, width: width - left, height: boxHeight };
  return (
    <>
      <MachineBox {...box} isDown={!broker.is_running} />
      <Selectable id={`broker:${broker.id}`} label={`Broker ${broker.id}${problem ? `, ${problem}` : ""}`} box={box}>
        <text class="name" x={x} y={y + (problem ? -3 : 5)}>
          Broker {broker.id}
        </text>
        <text class="bad" x={x} y={y + 14}>
          {problem}
        </text>
      </Selectable>
    </>
  );
}

/**
 * Draws the log of a partition's leader, and underlines the records that have the same key as the tracked record. For
 * in-sync followers, draws only the tracked record.
 */
function Column(layout: ComputedLayout & TopicPartition) {
  const { part, partition, progress, top, column, pitch, slots, columnX, brokerY } = layout;
  const { id, leo, hw, replicas } = partition;
  const [x, first, leader] = [
    columnX(id),
    Math.max(0, leo - slots),
    replicas.find((replica) => replica.id === partition.leader),
  ];
  const cells = leader?.tail.filter(({ offset }) => offset >= first) ?? [];
  const highlight = cells.filter(({ rec }) => rec === progress.rec).map(({ offset }) => offset);
  const sameKey = cells.filter(({ key, rec }) => key !== null && key === progress.sent?.d.key && rec !== progress.rec);
  const caption = (value: number, ...names: string[]) =>
    fit([...names.map((name) => `${name} ${number(value)}`), number(value)], column - 4);
  return (
    <>
      <Selectable
        id={`part:${part}`}
        label={`P${id}, ${leader ? `led by Broker ${leader.id}` : "offline"}, log end ${leo}, high watermark ${hw}`}
        box={{ x: x - 8, y: top - 4, width: column, height: HEAD }}
      >
        <text class={progress.log?.part === part ? "label strong now" : "label strong"} x={x} y={top + 15}>
          P{id}
        </text>
        <text data-word="Offset and lag" x={x} y={top + 33} data-testid={`leo-${id}`}>
          {caption(leo, "log end", "LEO")}
        </text>
        <text data-word="High watermark" class={leader ? undefined : "bad"} x={x} y={top + 49}>
          {leader ? caption(hw, "high watermark", "HW") : fit("offline", column)}
        </text>
      </Selectable>
      {leader && (
        <g data-word="Leader and follower">
          {highlight.slice(-1).map((offset) => (
            <ReplicaLinks {...layout} x={x + (offset - first) * pitch} leader={leader.id} />
          ))}
          <Strip
            x={x}
            y={brokerY(leader.id)}
            pitch={pitch}
            height={26}
            first={first}
            end={leo}
            hw={hw}
            highlight={highlight}
            isLeader
          />
          {sameKey.length > 0 && !layout.isSmall && (
            <SameKey
              x={x + (Math.min(...highlight, (sameKey.at(-1)?.offset ?? 0) + 1) - first) * pitch}
              y={brokerY(leader.id) + 30}
            />
          )}
          {leo === 0 && (
            <text x={x + 12} y={brokerY(leader.id) + 4}>
              {fit(["leader, no records", "leader", ""], column - 16)}
            </text>
          )}
          <path
            class="highlight"
            d={sameKey
              .map(({ offset }) => `M${x + (offset - first) * pitch} ${brokerY(leader.id) + 17}h${pitch - 2}`)
              .join("")}
          />
          {leo > 0 && <ActiveSegment {...layout} first={first} leader={leader} tracked={highlight.at(-1)} />}
        </g>
      )}
    </>
  );
}

/** Marks and labels the start of the active segment. The label avoids the tracked record's replication line. */
function ActiveSegment({
  partition,
  leader,
  first,
  tracked,
  pitch,
  column,
  columnX,
  brokerY,
  isSmall,
}: ComputedLayout & TopicPartition & { leader: Replica; first: number; tracked?: number }) {
  const base = leader.segments.at(-1) ?? 0;
  const [x, y, name] = [columnX(partition.id), brokerY(leader.id), `segment ${number(base)}`];
  const [tick, width] = [Math.max(0, base - first) * pitch, textWidth(name)];
  const highlightX = tracked === undefined ? Infinity : (tracked - first + 0.5) * pitch;
  const isFree = (at: number) => at >= -10 && at + width <= column && (at > highlightX || at + width + 3 < highlightX);
  const at = [tick + 3, tick - 5 - width, highlightX + 5].find(isFree);
  return (
    <>
      {base >= first && <path class="mark" d={`M${x + tick - 1} ${y + 13}v${isSmall ? -35 : -41}`} />}
      {at !== undefined && !isSmall && (
        <text x={x + at} y={y - 18}>
          {name}
        </text>
      )}
    </>
  );
}

/** The label is right-aligned before the tracked record, so that the replication line does not cross it. */
const SameKey = ({ x, y }: Point) => (
  <text class="now end" x={x - 2} y={y}>
    same key
  </text>
);

function ReplicaLinks({
  partition,
  progress,
  view,
  x,
  leader,
  pitch,
  column,
  columnX,
  brokerY,
}: ComputedLayout & TopicPartition & { x: number; leader: number }) {
  const [middle, before] = [x + pitch / 2 - 1, x - columnX(partition.id)];
  const isLeft = before > column / 2;
  const copies = partition.isr
    .filter((id) => id !== leader)
    .map((id) => {
      const [y, hasIt] = [brokerY(id), progress.holders.has(id)];
      const cell = { x: x + 0.75, y: y - 8, width: pitch - 3.5, height: 16, rx: 2 };
      const isInFlight = !view.isJump && lastOf(view.events, "log.copied")?.d.broker === id;
      return (
        <>
          <path
            class={hasIt ? "highlight" : "highlight-next"}
            d={line({ x: middle, y: y + Math.sign(leader - id) * 9 }, { x: middle, y: brokerY(leader) })}
          />
          <rect class="highlight-open" {...cell} />
          {hasIt && <rect class={isInFlight ? "highlight-fill after-flight" : "highlight-fill"} {...cell} />}
          <text class={isLeft ? "end" : undefined} x={isLeft ? x - 6 : x + pitch + 4} y={y + 4}>
            {fit(["follower", ""], (isLeft ? before : column - before - pitch) - 8)}
          </text>
        </>
      );
    });
  return <>{copies}</>;
}

function route(
  { progress, connectionPath, slots, pitch, columnX, brokerY }: ComputedLayout,
  event: Event,
): Flight | null {
  const isTracked = event.recs.includes(progress.rec);
  if (event.kind === "producer.request")
    return {
      path: connectionPath(partitionOf(event.d.part), event.d.to),
      appearance: isTracked ? "highlight" : "record",
      count: event.recs.length,
    };
  if (event.kind === "log.copied" && isTracked && progress.log && progress.offset !== null) {
    const { id, leo } = progress.log.partition;
    const x = columnX(id) + (progress.offset - Math.max(0, leo - slots) + 0.5) * pitch - 1;
    return { path: line({ x, y: brokerY(event.d.from) }, { x, y: brokerY(event.d.broker) }), appearance: "highlight" };
  }
  if (event.kind !== "producer.acked" || !isTracked || event.d.base_offset === null) return null;
  return { path: connectionPath(partitionOf(event.d.part), event.d.from), appearance: "response" };
}
