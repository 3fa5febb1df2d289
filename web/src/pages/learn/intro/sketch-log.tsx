import { useLayoutEffect, useRef } from "preact/hooks";
import { PowerSwitch } from "../../../cluster/controls";
import { roleOf } from "../../../cluster/entities";
import { Controls } from "../../../marks/controls";
import { Selectable } from "../../../marks/drawing";
import type { Point } from "../../../marks/geometry";
import { textWidth } from "../../../marks/measure";
import { Ring, sessionLeft } from "../../../marks/shapes";
import { Strip } from "../../../marks/strip";
import { count } from "../../../text/format";
import { isBrokerOff } from "./captions";
import { CELL_HEIGHT, type LogRow, MARKER_HEIGHT, type SketchPart } from "./sketch-layout";

type Props = SketchPart & { log: LogRow };

/** Draws a broker's name, its log, and each consumer's committed offset in that log. */
export function SketchLog(props: Props) {
  const { moment, layout, isFirst, hasController, switchedOff, log } = props;
  const { broker, partition, replica, box, cells, first } = log;
  const [name, end] = [isFirst ? "log" : `Broker ${broker.id}`, replica.leo ?? 0];
  const isOff = isBrokerOff(broker);
  const isPartitioned = layout.logs.length > 1 && !layout.isReplicated;
  const role = layout.isReplicated && partition.leader !== null && roleOf(partition, replica);
  const notes = [isPartitioned && `P${partition.id}`, isOff ? "off" : role].filter(Boolean).join(", ");
  const isLeader = !layout.isReplicated || partition.leader === broker.id;
  const ref = useArrival(originOf(props, isLeader), { x: cells.x + (end - 1 - first) * layout.pitch, y: cells.y });
  const classes = [!moment.isJump && "arrivals", hasController && !isLeader && "after-leader", isOff && "unavailable"];
  const x = cells.x + (hasController ? 18 : 0);
  return (
    <>
      <Selectable
        id={`rep:orders/${partition.id}@${broker.id}`}
        label={[name, notes, count(end, "record")].filter(Boolean).join(", ")}
        box={box}
      >
        {hasController && (
          <Ring
            x={x - 13}
            y={box.y + 18}
            left={sessionLeft(moment.t_us, broker.last_heartbeat_us, broker.session_us)}
          />
        )}
        <text x={x} y={box.y + 23}>
          <tspan class="name">{name}</tspan>
          <tspan dx={8} class={isOff ? "bad strong" : isLeader ? "strong" : ""}>
            {notes}
          </tspan>
        </text>
        <g ref={ref} class={classes.filter(Boolean).join(" ")}>
          <Strip
            {...cells}
            pitch={layout.pitch}
            height={CELL_HEIGHT}
            first={first}
            end={end}
            hw={layout.isReplicated ? partition.hw : undefined}
            isLeader={isLeader}
            cells={replica.tail}
            isNumbered
          />
        </g>
        <CommittedOffsets {...props} />
      </Selectable>
      <Controls>
        <PowerSwitch
          kind="brokerPower"
          target={`broker:${broker.id}`}
          faults={broker.faults}
          fault={switchedOff}
          x={box.x + box.width - 18}
          y={box.y + 18}
        />
      </Controls>
    </>
  );
}

/** Returns where a log's records come from: the producer, or the same offset in the leader's log. */
function originOf({ layout: { producer, logs, pitch }, log }: Props, isLeader: boolean): Point {
  if (isLeader) return { x: producer.x + producer.width - pitch, y: producer.y + producer.height / 2 };
  const leader = logs.find(({ broker }) => broker.id === log.partition.leader) ?? log;
  return { x: log.cells.x + ((log.replica.leo ?? 0) - 1 - log.first) * pitch, y: leader.cells.y };
}

/** Tells the style sheet from where a new cell moves into its place. */
function useArrival(from: Point, to: Point) {
  const ref = useRef<SVGGElement>(null);
  const offset = `${from.x - to.x}px ${from.y - to.y}px`;
  useLayoutEffect(() => ref.current?.style.setProperty("--arrival", offset), [offset]);
  return ref;
}

function CommittedOffsets({ moment, layout, log: { partition, box, cells, first } }: Props) {
  return moment.state.groups.map((group, row) => {
    const { committed, last_owner } = group.offsets[partition.id] ?? {};
    const name = layout.isShared ? (last_owner ?? "") : group.id;
    const index = (committed ?? 0) - first;
    const [x, y] = [
      cells.x + Math.max(0, index) * layout.pitch - 1,
      cells.y + CELL_HEIGHT / 2 + 4 + row * MARKER_HEIGHT,
    ];
    const label = index < 0 ? `${name} is at offset ${committed ?? 0}` : name;
    const isAtRight = x + textWidth(label, "label") + 16 > box.x + box.width;
    return (
      <g key={group.id} class="bookmark" data-kind="consumer" transform={`translate(${x} ${y})`}>
        <path d={index < 0 ? "m-5 7 9-5v10z" : "m0 1 6 10h-12z"} />
        <text class={isAtRight ? "label end" : "label"} x={isAtRight ? -10 : 10} y={12}>
          {label}
        </text>
      </g>
    );
  });
}
