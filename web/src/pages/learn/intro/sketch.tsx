// The drawing of the introduction. It labels only what the article has explained by the time that it appears.

import { MemberButtons, RateSlider } from "../../../cluster/controls";
import type { Event } from "../../../contract";
import { useCommands } from "../../../controls/commands";
import type { Moment } from "../../../guide/script";
import { Controls } from "../../../marks/controls";
import { Drawing, Selectable, Sized } from "../../../marks/drawing";
import { type Flight, Flights } from "../../../marks/flights";
import { MachineBox } from "../../../marks/shapes";
import { count, number } from "../../../text/format";
import { partitionOf } from "../../../text/names";
import { isBrokerOff, stuckIn } from "./captions";
import { SketchConsumer, partitionsReadBy } from "./sketch-consumer";
import {
  layoutSketch,
  pathFromLog,
  pathToLog,
  type SketchLayout,
  type SketchPart,
  type SketchProps,
} from "./sketch-layout";
import { SketchLog } from "./sketch-log";

export function Sketch(props: SketchProps) {
  const options = { hasController: props.hasController, hasRate: useCommands("rate") !== null };
  return <Sized>{(width) => <Picture {...props} layout={layoutSketch(props.moment.state, width, options)} />}</Sized>;
}

function Picture(props: SketchPart) {
  const { moment, layout } = props;
  const { logs, consumers, controller } = layout;
  const leaders = logs.filter(({ broker, partition }) => partition.leader === broker.id || !layout.isReplicated);
  return (
    <Drawing width={layout.width} height={layout.height} label="The shop’s orders">
      {leaders.map((log) => (
        <path class={isBrokerOff(log.broker) ? "late" : "thread"} d={pathToLog(layout, log)} />
      ))}
      {consumers.flatMap((consumer) =>
        leaders
          .filter(({ partition }) => partitionsReadBy(consumer).includes(partition.id))
          .map((log) => <path class="thread" d={pathFromLog(log, consumer.box)} />),
      )}
      {controller && logs.map((log) => <path class="late" d={pathFromLog(log, controller)} />)}
      <Producer {...props} />
      {/* The boxes are below all logs, so that they do not hide an arriving record. */}
      {logs.map(({ box, broker }) => (
        <MachineBox {...box} isDown={isBrokerOff(broker)} />
      ))}
      {logs.map((log) => (
        <SketchLog key={log.broker.id} {...props} log={log} />
      ))}
      {layout.isReplicated && <HighWatermark {...layout} />}
      {layout.isShared && <GroupHeading {...props} />}
      {consumers.map((consumer) => (
        <SketchConsumer key={consumer.name} {...props} consumer={consumer} />
      ))}
      {controller && (
        <g data-kind="control">
          <MachineBox {...controller} kind="control" />
          <text class="label mid" x={controller.x + controller.width / 2} y={controller.y + controller.height / 2 + 4}>
            controller
          </text>
        </g>
      )}
      {/* This drawing has no envelopes, so it keeps its flights in slow motion. */}
      <Flights view={{ ...moment, speed: undefined }} route={(event) => flightOf(event, moment, layout)} />
    </Drawing>
  );
}

function Producer({ moment: { state, t_us }, layout: { producer: box, slider }, isFirst }: SketchPart) {
  const [producer] = state.producers;
  if (!producer) return null;
  const [stuck, failed] = [stuckIn(producer, t_us), state.ledger.rejected];
  const problem = stuck > 0 ? `${number(stuck)} waiting` : failed > 0 && `${number(failed)} failed`;
  const note = problem || (isFirst ? "the shop" : "producer");
  return (
    <>
      <Selectable id={`prod:${producer.id}`} label={`${producer.id}, ${note}`} box={box}>
        <MachineBox {...box} kind="producer" />
        <text class="name" x={box.x + 12} y={box.y + 23}>
          {producer.id}
        </text>
        <text class={problem ? "bad strong" : ""} x={box.x + 12} y={box.y + 40}>
          {note}
        </text>
      </Selectable>
      <Controls>
        <RateSlider {...slider} producer={producer} />
      </Controls>
    </>
  );
}

function HighWatermark({ logs, pitch, headingY, width }: SketchLayout) {
  const [log] = logs;
  if (!log) return null;

  const { hw } = log.partition;
  const column = Math.max(0, hw - log.sharedFirst);
  const edgeOf = (column: number) => log.cells.x + column * pitch - 1;
  const x = edgeOf(column);

  // A log that has stopped scrolling has its records below the high watermark further right than the others.
  const lines = logs.map(({ cells, first, replica }) => {
    const committedCells = Math.min(hw, replica.leo ?? 0) - first;
    return `M${edgeOf(Math.max(column, committedCells))} ${cells.y - 22}v46`;
  });
  return (
    <>
      <path class="mark" d={`M${x} ${headingY + 4}v6${lines.join("")}`} />
      <text class={x > width - 60 ? "label end" : "label mid"} x={Math.max(x, 56)} y={headingY - 2}>
        high watermark
      </text>
    </>
  );
}

function GroupHeading({ moment: { billing }, layout: { headingY, width, sideX: x } }: SketchPart) {
  if (!billing) return null;
  return (
    <>
      {billing.out_of_order > 0 && (
        <text class="bad strong end" x={x - 12} y={headingY}>
          {count(billing.out_of_order, "order")} handled too late
        </text>
      )}
      <Selectable id="group:billing" label="billing" box={{ x: x - 4, y: headingY - 16, width: 56, height: 22 }}>
        <text class="label strong" x={x} y={headingY}>
          billing
        </text>
      </Selectable>
      <Controls>
        <MemberButtons group={billing} x={width} y={headingY - 4} />
      </Controls>
    </>
  );
}

function flightOf(event: Event, { rec }: Moment, layout: SketchLayout): Flight | undefined {
  const { logs, consumers, controller } = layout;
  if (event.kind === "producer.acked" && layout.isReplicated && event.recs.some((it) => it === rec)) {
    const log = logs.find(({ broker }) => broker.id === event.d.from);
    return log && { path: pathToLog(layout, log), appearance: "response" };
  }
  if (event.kind === "consumer.polled") {
    const log = logs.find(({ partition }) => partition.id === partitionOf(event.d.part));
    const to = consumers.find(({ group, member }) => group.id === event.d.group && member.id === event.d.member);
    return log && to && { path: pathFromLog(log, to.box) };
  }
  if (event.kind === "heartbeat.received" && controller) {
    const log = logs.find(({ broker }) => `broker:${broker.id}` === event.d.from);
    return log && { path: pathFromLog(log, controller), appearance: "request" };
  }
}
