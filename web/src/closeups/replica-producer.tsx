import type { Producer } from "../contract";
import { Selectable } from "../marks/drawing";
import { fit } from "../marks/measure";
import { DisconnectMark } from "../marks/shapes";
import { ofKind } from "../simulation/view";
import { duration, number, SECOND } from "../text/format";
import { faultCaption } from "../text/names";
import type { Layout, Row } from "./replica-layout";
import { isStaleLeader } from "./replica-status";

/** The x coordinate of the producer's connection, which runs down the left margin. */
const CONNECTION_X = -10;

export const producerPath = ({ head }: Layout, to: Row) => `M-4 ${head + 9}q-6 0-6 8V${to.y - 8}q0 8 10 8`;

/** Draws the producer above the replicas, connected to the broker that it believes is the leader. */
export function ReplicaProducer(layout: Layout & { producer: Producer }) {
  const { producer, highlight, head, top, isSmall, width } = layout;
  const id = `prod:${producer.id}`;
  const target = connectedRow(layout);
  const isTrackedInFlight = producer.batches.some(
    ({ to, recs }) => to !== null && recs.some((rec) => highlight === `rec:${rec}`),
  );
  const acks = `acks=${producer.config.acks}`;
  const retry = producer.batches.find(({ to, attempt }) => to !== null && attempt > 1);
  const problem = faultCaption(producer.faults) ?? (retry ? null : producer.error);
  const status = problem
    ? [problem]
    : retry
      ? [retry.base_seq === null ? "retry, no sequence number" : `retry with sequence ${retry.base_seq}`]
      : progressCaptions(layout);
  const box = { x: -4, y: head - 2, width: isSmall ? width : 176, height: 56 };
  return (
    <>
      {target?.broker?.is_running && (
        <path
          class={isTrackedInFlight || highlight === id ? "highlight" : "bracket"}
          d={producerPath(layout, target)}
        />
      )}
      {target?.broker?.is_running && producer.faults.length > 0 && (
        <g transform={`rotate(90 ${CONNECTION_X} ${top})`}>
          <DisconnectMark x={CONNECTION_X} y={top} />
        </g>
      )}
      <Selectable id={id} label={[`Producer ${producer.id}`, acks, ...status.slice(0, 1)].join(", ")} box={box}>
        <text class={highlight === id ? "name now" : "name"} y={head + 14}>
          {fit([`Producer ${producer.id}`, producer.id], box.width, "name")}
        </text>
        <text y={head + 31} data-word="acks">
          {acks}
          {producer.pid !== null && ", idempotent"}
        </text>
        <text class={problem ? "bad" : undefined} y={head + 47}>
          {fit(status, box.width + 10)}
        </text>
      </Selectable>
    </>
  );
}

/**
 * Returns the row of the broker that the producer last sent a request to. If that request has finished and leadership
 * has since changed, returns the new leader's row instead, unless the old leader is isolated and unaware of the change.
 */
function connectedRow(layout: Layout & { producer: Producer }) {
  const { producer, part, rows, leader, past } = layout;
  const request = ofKind(past, "producer.request").findLast(({ d }) => d.prod === producer.id && d.part === part);
  const row = rows.find(({ replica }) => replica.id === request?.d.to);
  if (!request || !row) return leader;
  const isOutdated = ofKind(past, "leader.elected", "part.offline").some(
    ({ d, seq }) => d.part === part && seq > request.seq,
  );
  const isInFlight = producer.batches.some(({ to }) => to === row.replica.id);
  return isOutdated && !isInFlight && !isStaleLeader(layout, row.broker, past) ? leader : row;
}

/** Describes the oldest unacknowledged batch if it is overdue. Otherwise, counts the acknowledged records. */
function progressCaptions({ producer, part, t_us }: Layout & { producer: Producer }): string[] {
  const batch = producer.batches.find((batch) => batch.part === part);
  const waiting_us = t_us - (batch?.opened_us ?? t_us);
  if (waiting_us > SECOND / 2) return [`no ack for ${duration(waiting_us)}`];
  const sent = `${number(producer.sent)} sent`;
  return producer.config.acks === "0" ? [sent] : [`${sent}, ${number(producer.acked)} acknowledged`, sent];
}
