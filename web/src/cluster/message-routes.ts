// The paths of the Kafka messages in the cluster drawing.

import type { Id, Message } from "../contract";
import { line } from "../marks/geometry";
import type { MessageRoute } from "../marks/messages";
import { readPath, writePath } from "./connections";
import { canReplicate, isGroupApi, lookUp } from "./entities";
import { commitPath, type FooterLayout } from "./footer";
import type { Layer } from "./layer";
import { cellX, rowOf } from "./layout";

export const routeIn =
  (layer: Layer, footer: FooterLayout): MessageRoute =>
  (client, server, message) => {
    const { layout, state } = layer;
    const [{ producer, group, member, broker }, to] = [lookUp(state, client), lookUp(state, server)];
    if (to.voter) return controllerPath(layer, footer, broker?.id, server);
    if (!to.broker) return undefined;
    if (producer) return writePath(layout, producer.id, to.broker.id);
    if (group && member && isGroupApi(message)) return commitPath(layout, footer, group.id, member.id);
    const column = columnLedBy(layer, to.broker.id, message, group?.topic);
    if (!column) return undefined;
    if (member) return readPath(layout, to.broker.id, client, column.part, "to the broker");
    const [follower, leader] = [rowOf(layout, broker?.id), rowOf(layout, to.broker.id)];
    const x = cellX(layout, column, column.partition.leo - 1);
    return follower && leader && canReplicate(broker, to.broker)
      ? line({ x, y: follower.y }, { x, y: leader.y })
      : null;
  };

function controllerPath({ layout }: Layer, { roles }: FooterLayout, broker: number | undefined, controller: Id) {
  const [from, to] = [rowOf(layout, broker), roles.find(({ id }) => id === controller || id === "ctrl:active")];
  return from && to && layout.ringX && !layout.isStacked ? `M${layout.ringX} ${from.y}V${to.y}H${to.x}` : null;
}

/** Returns the partition that a Fetch is drawn at: that of its records, or else one that the broker leads. */
function columnLedBy({ layout, journey }: Layer, broker: number, { recs }: Message, topic?: string) {
  const led = layout.columns.filter((it) => it.partition.leader === broker && (topic ?? it.topic.id) === it.topic.id);
  const holding = (rec?: number) =>
    led.find(({ partition }) => partition.replicas.some(({ tail }) => tail.some((cell) => cell.rec === rec)));
  return holding(recs[0]) ?? holding(journey?.rec) ?? led[0];
}
