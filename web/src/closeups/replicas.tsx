import { controllerCaption, isUnderMinIsr } from "../cluster/entities";
import type { State } from "../contract";
import { LostCell } from "../marks/cell";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { Flights } from "../marks/flights";
import { clamp } from "../marks/geometry";
import { textWidth } from "../marks/measure";
import { Messages } from "../marks/messages";
import { DecisionArrow, MachineBox } from "../marks/shapes";
import { cellPath } from "../marks/strip";
import { isMotionReduced } from "../shell/preferences";
import { ofKind } from "../simulation/view";
import { count, number } from "../text/format";
import { brokerNames } from "../text/names";
import { cellBox, OffsetNumbers } from "./cells";
import { Choices, focusLog, useSubjects } from "./focus";
import { HeartbeatReceiver } from "./heartbeat-receiver";
import { Pointer, positionName } from "./progress";
import { FOLLOWER_HEIGHT, layoutReplicas, type Layout, type ReplicasProps, type Row } from "./replica-layout";
import { fetchFlight, NetworkPartitions, replicationFlight, routeIn, TrackedRecordPath } from "./replica-links";
import { ReplicaProducer } from "./replica-producer";
import { Repairs } from "./replica-repair";
import { ReplicaRow } from "./replica-row";
import "./closeups.css";
import "./replicas.css";

/** Shows the replicas of one partition, with a row per broker and a column per offset. */
export function Replicas(props: ReplicasProps) {
  const log = focusLog(props.state, useSubjects(props.highlight));
  return log ? <Sized>{(width, height) => <Picture {...layoutReplicas(props, log, width, height)} />}</Sized> : null;
}

const isHighlighted = ({ highlight, part }: Layout, { replica: { id } }: Row) =>
  highlight === `broker:${id}` || highlight === `rep:${part}@${id}`;

function Picture(layout: Layout) {
  const { passed, part, partition, axis, width, choices, producer, tracked, rows, leader, top } = layout;
  return (
    <Drawing width={width} height={layout.height} label={`The replicas of P${partition.id}`}>
      {choices.length > 1 && <Choices ids={choices} shown={[`part:${part}`]} width={width} />}
      {producer && <ReplicaProducer {...layout} producer={producer} />}
      <OffsetNumbers axis={axis} y={top - 10} />
      {!layout.isSmall && (
        <text class="end" x={layout.right - 14} y={top - 10} data-word="Log end offset (LEO)">
          log end offset
        </text>
      )}
      {rows.map(({ box, broker }) => (
        <MachineBox {...box} isDown={!broker?.is_running} />
      ))}
      <NetworkPartitions {...layout} />
      {rows.map((row) => (
        <ReplicaRow key={row.replica.id} {...layout} {...row} isHighlighted={isHighlighted(layout, row)} />
      ))}
      <Truncated {...layout} />
      <Repairs {...layout} />
      <Isr {...layout} />
      <HighWatermark {...layout} />
      <ConsumerPosition {...layout} />
      {layout.hasUnsafeReader && (
        <Pointer
          kind="position"
          name={layout.isSmall ? "what if" : "consumer at the LEO (what if)"}
          testId="unsafe-position"
          offset={partition.leo}
          x={axis.x(partition.leo) - 1}
          y={layout.footer - 32}
          from={40}
          to={width}
        />
      )}
      {!layout.hide.includes("controlRoles") && <Controller {...layout} />}
      {partition.lost.length > 0 && <Loss {...layout} />}
      {tracked && leader?.broker?.is_running && <TrackedRecordPath {...layout} tracked={tracked} leader={leader} />}
      {passed && <Flights view={passed} route={(event) => replicationFlight(layout, event)} />}
      {passed && <Flights view={passed} route={(event) => fetchFlight(layout, event)} />}
      {passed && <Messages view={passed} rec={tracked?.rec} route={routeIn(layout)} />}
    </Drawing>
  );
}

function ConsumerPosition({ group, partition, axis, bottom, right, highlight, width }: Layout) {
  const position = group?.offsets[partition.id]?.position;
  if (!group || position == null) return null;
  return (
    <Selectable
      id={`group:${group.id}`}
      label={`Consumer group ${group.id}, position ${position}`}
      box={{ x: 48, y: bottom + 10, width: right - 48, height: 26 }}
    >
      <Pointer
        kind="position"
        name={positionName(group.id)}
        testId="position"
        offset={position}
        x={axis.x(position) - 1}
        y={bottom + 18}
        from={40}
        to={width}
        isHighlighted={highlight === `group:${group.id}`}
      />
    </Selectable>
  );
}

function HighWatermark(layout: Layout) {
  const { partition, axis, top, bottom, width, passed, highlight } = layout;
  const x = axis.x(partition.hw) - 1;
  // Highlight this line when the narration is about the partition. Outages and losses have their own marks instead.
  const isHighlighted = highlight === `part:${layout.part}` && partition.leader !== null && partition.lost.length === 0;
  const half = textWidth(`High watermark ${number(partition.hw)}`, "strong") / 2;
  const at = (x: number) => ({
    class: passed && !passed.isJump && !isMotionReduced.value ? "glides" : undefined,
    style: { transform: `translateX(${x}px)` },
  });
  return (
    <g data-word="High watermark">
      <g {...at(x)}>
        <path class={isHighlighted ? "highlight" : "mark"} d={`M0 ${top - 32}V${bottom + 12}`} />
      </g>
      <g {...at(clamp(x, axis.x(0) + half - 12, width - half))}>
        <text class="mid" y={top - 40}>
          <tspan class={`label strong${isHighlighted ? " now" : ""}`}>High watermark</tspan>{" "}
          <tspan data-testid="hw">{number(partition.hw)}</tspan>
        </text>
      </g>
    </g>
  );
}

/** Draws a bracket around the ISR's rows, with a gap at each out-of-sync replica. */
function Isr({ topic, partition, rows, right, width, top, bottom }: Layout) {
  const isIn = (row?: Row) => row !== undefined && partition.isr.includes(row.replica.id);
  const pieces = rows.map((row, index) => {
    const opening = isIn(rows[index - 1]) ? "" : `M${right + 6} ${row.box.y + 6}h5`;
    return !isIn(row) ? "" : isIn(rows[index + 1]) ? opening : `${opening}V${row.box.y + row.box.height - 6}h-5`;
  });
  // Put the label next to the first bracket segment, never next to an out-of-sync replica.
  const last = rows.find((row, index) => isIn(row) && !isIn(rows[index + 1]));
  const middle = ((rows.find(isIn)?.y ?? top) + (last?.y ?? bottom)) / 2;
  const margin = width - right;
  const [x, y] = margin > 50 ? [right + 19, middle - 12] : [0, top - 40];
  const [size, isOffline] = [`${partition.isr.length} of ${rows.length}`, partition.leader === null];
  const [title, shortTitle] = isOffline
    ? [`P${partition.id} is offline`, "offline"]
    : [`ISR of P${partition.id}`, "ISR"];
  return (
    <>
      <g data-word="ISR">
        <path class="mark" d={pieces.join("")} />
        <text class={`label strong${isOffline ? " bad" : ""}`} x={x} y={y}>
          {margin > 100 ? title : shortTitle}
        </text>
        <text x={x} y={y + 16}>
          {margin > 100 ? `${size} replicas in sync` : size}
        </text>
      </g>
      <text
        class={isUnderMinIsr(topic, partition) ? "bad" : undefined}
        x={x}
        y={y + 32}
        data-word="min.insync.replicas"
      >
        {margin < 100 ? "min. " : "min.insync.replicas="}
        {topic.min_isr}
      </text>
    </>
  );
}

/** Outlines the records that a follower has just truncated. They remain visible until it fetches again. */
function Truncated({ passed, part, rows, axis, truncation }: Layout) {
  const justPassed = passed && !passed.isJump ? ofKind(passed.events, "log.truncated") : [];
  return (
    <>
      {(truncation ? [truncation] : justPassed.filter(({ d }) => d.part === part)).map(({ seq, d }) => {
        const y = rows.find(({ replica }) => replica.id === d.broker)?.y ?? 0;
        const cells = axis.offsets
          .filter((offset) => d.to <= offset && offset < d.from)
          .map((offset) => cellBox({ axis, y, height: FOLLOWER_HEIGHT }, offset))
          .map((box) => `${cellPath(box, true)}l${box.width} ${-box.height}`);
        return (
          <path
            key={seq}
            class={truncation ? "orphan" : "orphan falls-away"}
            d={cells.join("")}
            data-word="Truncation"
          />
        );
      })}
    </>
  );
}

/** Shows the number of lost records, even after every replica has truncated them. */
function Loss({ state, isSmall, width, lossY: y }: Layout) {
  const words = `${count(state.ledger.lost_acked, "acknowledged record")} lost`;
  const x = isSmall ? 34 : width - textWidth(words, "label");
  return (
    <>
      <LostCell x={x - 25} y={y - 9} width={18} height={18} />
      <text class="label bad" x={x} y={y + 5}>
        {words}
      </text>
    </>
  );
}

function Controller(layout: Layout) {
  const { state, t_us, highlight, partition, rows, leader, ringX, footer, width } = layout;
  const isElected = leader && isHighlighted(layout, leader) && partition.epoch > 0 && !leader.broker?.faults.length;
  return (
    <>
      <HeartbeatReceiver
        id="ctrl:active"
        name="KRaft controller"
        words={controllerCaptions(state, t_us)}
        rings={rows.map(({ y }) => y)}
        x={ringX}
        y={footer}
        width={width}
        isDown={state.controller.active === null}
        isHighlighted={Boolean(highlight?.startsWith("ctrl:"))}
      />
      {isElected && <DecisionArrow from={{ x: ringX, y: footer }} to={{ x: ringX, y: leader.y }} />}
    </>
  );
}

function controllerCaptions(state: State, t_us: number): string[] {
  if (state.controller.active === null) return [controllerCaption(state)];
  const overdue = state.brokers
    .filter((one) => !one.is_fenced && (!one.is_running || t_us - (one.last_heartbeat_us ?? t_us) > one.session_us / 3))
    .map(({ id }) => id);
  if (overdue.length > 0) return [`no heartbeat from ${brokerNames(overdue)}`, "heartbeat overdue"];
  const fenced = state.brokers.filter(({ is_fenced }) => is_fenced).map(({ id }) => id);
  if (fenced.length > 0) return [`has fenced ${brokerNames(fenced)}`, `${fenced.length} fenced`];
  return ["receives heartbeats, elects leaders", "elects leaders"];
}
