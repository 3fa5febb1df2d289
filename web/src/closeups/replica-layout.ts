// Lays out the replicas of one partition, with a row per broker and a column per offset.

import type { TopicPartition } from "../cluster/entities";
import type { Broker, Event, Replica } from "../contract";
import { clamp, type Box } from "../marks/geometry";
import { ofKind } from "../simulation/view";
import { SECOND } from "../text/format";
import { layoutAxis } from "./axis";
import { CHOICES_HEIGHT, findCell, logsOf, type CloseUpProps } from "./focus";
import { POINTER_HEIGHT } from "./progress";
import { brokerOf, unreplicatedSpan } from "./replica-status";

export interface ReplicasProps extends CloseUpProps {
  /** Past incidents and produce requests, from which the remarks and the producer's connection are derived. */
  past?: Event[];
  /** Shows where a consumer would be if brokers served records above the high watermark. */
  hasUnsafeReader?: boolean;
  hide?: ("producers" | "groups" | "controlRoles")[];
}

/** One replica and its position in the drawing. */
export interface Row {
  replica: Replica;
  broker: Broker | undefined;
  box: Box;
  /** The vertical center. */
  y: number;
}

export type Layout = ReturnType<typeof layoutReplicas>;
export type RowProps = Layout & Row;

export const LEADER_HEIGHT = 32;
export const FOLLOWER_HEIGHT = 24;
/** The width at the right end of a row that is reserved for the log end offset. */
export const LEO_WIDTH = 76;
const REMARK_WIDTH = 170;
const BOTTOM_MARGIN = 16;

export function layoutReplicas(props: ReplicasProps, log: TopicPartition, width: number, availableHeight: number) {
  const [{ state, highlight, hide = [], past = [] }, { topic, partition }] = [props, log];
  // In the compact layout, the log end offset goes below the broker's name, and remarks go below the strip.
  const isSmall = width < 760;
  const choices = logsOf(state).map((other) => `part:${other.part}`);
  const producer = hide.includes("producers") ? undefined : state.producers.find((one) => one.topic === topic.id);
  const group = hide.includes("groups") ? undefined : state.groups.find((one) => one.topic === topic.id);
  const head = choices.length > 1 ? CHOICES_HEIGHT : 0;
  const top = head + (isSmall && producer ? 104 : 60);
  const footerHeight = (group ? 50 : 32) + (props.hasUnsafeReader ? POINTER_HEIGHT + 2 : 0);
  const { pitch, gap } = rowSpacing(
    partition.replicas.length,
    availableHeight - top - footerHeight - BOTTOM_MARGIN,
    isSmall,
  );
  const right = width - (width < 560 ? 12 : width < 860 ? 64 : 152);
  const rows = partition.replicas
    .toSorted((a, b) => a.id - b.id)
    .map((replica, index): Row => {
      const box = { x: 0, y: top + index * pitch, width: right, height: pitch - gap };
      return { replica, broker: brokerOf(state, replica.id), box, y: box.y + box.height / 2 };
    });

  const tracked = findCell(partition, highlight);
  const spans = rows.flatMap(({ replica, broker }) => unreplicatedSpan(partition, replica, broker) ?? []);
  const truncation = ofKind(past, "log.truncated").findLast(
    ({ d, t_us }) =>
      d.part === log.part &&
      props.t_us - t_us < SECOND &&
      partition.replicas.some(({ id, leo }) => id === d.broker && leo === d.to),
  );
  const logEnds = partition.replicas.map(({ leo }) => leo ?? 0);
  // After a loss, the consumer's position can be beyond the end of every log.
  const position = group?.offsets[partition.id]?.position ?? 0;
  const end = Math.max(partition.leo, truncation?.d.from ?? 0, position, ...logEnds, ...spans.map(({ to }) => to));
  const marks = [partition.hw, tracked?.offset, ...spans.map(({ from }) => from), truncation?.d.to, ...logEnds];
  const x = isSmall ? 134 : 192;
  const axisWidth = right - x - (isSmall ? 12 : REMARK_WIDTH + LEO_WIDTH);
  const slots = clamp(Math.floor(axisWidth / 25), 4, 12);
  const axis = layoutAxis(
    { x, slots, pitch: Math.floor(axisWidth / slots) },
    end,
    marks.flatMap((offset) => offset || []),
  );

  const bottom = top + rows.length * pitch - gap;
  const footer = bottom + footerHeight;
  const lossY = isSmall ? footer + 30 : footer;
  return {
    ...props,
    ...log,
    ...{ hide, past, choices, producer, group, tracked, truncation },
    ...{ width, isSmall, rows, gap, axis, end, head, top, right, bottom, footer, lossY },
    leader: rows.find(({ replica }) => replica.id === partition.leader),
    ringX: isSmall ? 18 : 30,
    height: (partition.lost.length > 0 ? lossY : footer) + BOTTOM_MARGIN,
  };
}

/** Divides the available height among the rows. A row needs two lines of text, or three in the compact layout. */
function rowSpacing(rows: number, availableHeight: number, isSmall: boolean) {
  if (isSmall) return { pitch: 98, gap: 20 };
  const gap = availableHeight / rows < 60 ? 6 : 22;
  return { pitch: clamp(Math.floor((availableHeight + gap) / rows), 44, rows > 3 ? 80 : 108), gap };
}
