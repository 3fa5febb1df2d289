// The actions that move replicas between brokers, or damage one.

import { lookUp, partitionsOf, type TopicPartition } from "../cluster/entities";
import type { Id, State, Topic } from "../contract";
import type { CommandOption } from "./faults";

const holds = ({ partition }: TopicPartition, broker: number) => partition.replicas.some(({ id }) => id === broker);

/** Returns the brokers that can receive replicas, those with the fewest first. */
function brokersByLoad(state: State) {
  const logs = partitionsOf(state);
  return state.brokers
    .filter(({ is_draining }) => !is_draining)
    .map(({ id }) => ({ id, load: logs.filter((log) => holds(log, id)).length }))
    .sort((a, b) => a.load - b.load)
    .map(({ id }) => id);
}

export const spread = ({ id }: Topic): CommandOption => ({
  label: `Spread ${id} over all brokers`,
  note: "reassigns its partitions",
  cmd: { type: "reassign", target: `topic:${id}` },
});

function move(label: string, { part, partition }: TopicPartition, from: number, to: number): CommandOption {
  const brokers = partition.replicas.map(({ id }) => (id === from ? to : id));
  return { label, cmd: { type: "reassign", target: `part:${part}`, brokers } };
}

export function replicaActions(id: Id, state: State): CommandOption[] {
  const { kind, topic, log, broker } = lookUp(state, id);
  const brokers = brokersByLoad(state);
  const settled = partitionsOf(state).filter(({ partition }) => partition.adding.length === 0);
  if (kind === "topic" && topic) return brokers.length > topic.rf ? [spread(topic)] : [];
  if (!broker || !brokers.includes(broker.id)) return [];
  if (!log) {
    const candidates = settled.filter((log) => !holds(log, broker.id));
    const from = brokers.findLast((id) => candidates.some((log) => holds(log, id))) ?? -1;
    const moved = candidates.find((log) => holds(log, from));
    return moved ? [move("Move a replica here", moved, from, broker.id)] : [];
  }
  const to = settled.some(({ part }) => part === log.part) ? brokers.find((id) => !holds(log, id)) : undefined;
  return [
    ...(to === undefined ? [] : [move(`Move to Broker ${to}`, log, broker.id, to)]),
    { label: "Corrupt the last record", cmd: { type: "corrupt", target: id } },
  ];
}
