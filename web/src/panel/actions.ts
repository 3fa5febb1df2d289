// The actions that the user can apply to the entities of a simulated cluster.

import { ledBy, lookUp, memberId, type TopicPartition } from "../cluster/entities";
import { faultyEntities } from "../cluster/fault-narration";
import type { ActiveFault, Compatibility, Group, Id, Producer, Registry, State } from "../contract";
import type { Action } from "../controls/action";
import type { MenuItem } from "../controls/menu";
import { change } from "../simulation/change";
import { endsProcess, nameOf } from "../text/names";
import type { Player } from "../simulation/player";
import { faultsOf, type CommandOption } from "./faults";
import { replicaActions } from "./replica-actions";

export { faultsOf };

export const bind = (player: Player, options: CommandOption[]): Action[] =>
  options.map(({ cmd, ...words }) => ({ ...words, run: () => player.command(cmd) }));

/** Returns the panel's buttons for an entity: its regular actions, then the first two options from `faultsOf`. */
export function actionsFor(id: Id, state: State, player: Player): Action[] {
  return bind(player, [
    ...changes(id, state),
    ...sendsTo(id, state),
    ...replicaActions(id, state),
    ...faultsOf(id, state).slice(0, 2),
  ]);
}

const COMPATIBILITY_LEVELS: Record<Compatibility, string> = {
  BACKWARD: "a new schema must be able to read old records",
  FORWARD: "the previous schema must be able to read new records",
  FULL: "both backward and forward",
  NONE: "every schema is accepted",
};

export const compatibilityMenu = ({ compatibility }: Registry, player: Player): MenuItem[] =>
  Object.entries(COMPATIBILITY_LEVELS).map(([value, note]) => ({
    label: value,
    note,
    isChosen: value === compatibility,
    run: () => change(player, { type: "set", target: "registry", key: "compatibility", value }),
  }));

/**
 * Returns the items of the "Break something" menu: all faults of the selected entity. Without a selection, it offers
 * several faults for a broker that leads partitions, and a crash of a consumer and of each pipeline component.
 */
export function faultMenu(state: State, player: Player): Action[] {
  const consumers = state.groups
    .filter(({ role }) => !role)
    .flatMap((group) => group.members.map((member) => ({ ...member, id: memberId(group, member) })));
  const brokers = state.brokers.map((broker) => ({
    ...broker,
    id: `broker:${broker.id}`,
    assigned: ledBy(state, broker.id),
  }));
  const faultsOfActive = (entities: { id: Id; faults: ActiveFault[]; assigned: unknown[] }[]) => {
    const [first, second = first] = entities.filter(
      ({ faults, assigned }) => faults.length === 0 && assigned.length > 0,
    );
    return second ? faultsOf(second.id, state) : [];
  };
  const components = [
    "registry",
    ...state.producers.filter(({ source }) => source).map(({ id }) => `prod:${id}`),
    ...state.groups.filter(({ role }) => role).map(({ id }) => `group:${id}`),
  ];
  const selectionFaults = faultsOf(player.selected.value ?? "", state);
  const options =
    selectionFaults.length > 0
      ? selectionFaults
      : [
          ...faultsOfActive(brokers).slice(0, 6),
          ...faultsOfActive(consumers).slice(0, 1),
          ...components.flatMap((id) => faultsOf(id, state).slice(0, 1)),
        ];
  if (faultyEntities(state).length > 0)
    options.push({
      label: "Recover everything",
      note: "clears all faults and restarts stopped processes",
      cmd: { type: "heal", target: "cluster" },
    });
  return bind(player, options);
}

/** If `id` is a follower replica, returns an action that produces to it, to show that followers reject writes. */
function sendsTo(id: Id, state: State): CommandOption[] {
  const { log, broker } = lookUp(state, id);
  const producer = state.producers.find(({ topic }) => topic === log?.topic.id);
  if (!log || !producer || !broker?.is_running || [null, broker.id].includes(log.partition.leader)) return [];
  // Set a key if the topic is compacted, because it would reject a record without one.
  const key = log.topic.config["cleanup.policy"]?.includes("compact") ? "manual" : null;
  return [
    {
      label: "Send a record here",
      cmd: { type: "send", prod: producer.id, key, partition: log.partition.id, to: broker.id },
    },
  ];
}

function changes(id: Id, state: State): CommandOption[] {
  const { kind, topic, log, producer, group, transaction } = lookUp(state, id);
  // The button is offered between transactions too. Otherwise it would vanish under the pointer at every commit.
  if (transaction) return [{ label: "Abort the open transaction", cmd: { type: "abort", target: id } }];
  if (producer) return producerChanges(producer);
  if (group && kind === "cons")
    return [...skipping(group), { label: `Remove ${nameOf(id)}`, cmd: { type: "remove", target: id } }];
  if (group && kind === "group")
    return [
      ...skipping(group),
      { label: "Add a consumer", cmd: { type: "add", what: "member", group: group.id } },
      ...(group.is_share
        ? []
        : [{ label: "Replay from earliest", cmd: { type: "seek", target: id, to: "earliest" } } as const]),
    ];
  if (log) return elections(log);
  if (!topic) return [];
  return [
    {
      label: "Add a partition",
      cmd: { type: "set", target: id, key: "partitions", value: topic.partitions.length + 1 },
    },
  ];
}

function producerChanges({ id: prod, schema, faults }: Producer): CommandOption[] {
  if (faults.some(({ fault }) => endsProcess(fault))) return [];
  const send: CommandOption = { label: "Send a record", cmd: { type: "send", prod } };
  if (!schema) return [send];
  const deploy = (label: string, value: string): CommandOption => ({
    label,
    cmd: { type: "set", target: `prod:${prod}`, key: "schema", value },
  });
  return [
    send,
    { label: "Send an invalid value", cmd: { type: "send", prod, value: '{"id": 1}' } },
    { label: "Send a poison pill", cmd: { type: "send", prod, value: "not Avro", is_raw: true } },
    schema === "base" ? deploy("Deploy a compatible schema", "optional_field") : deploy("Roll back the schema", "base"),
    ...(schema === "changed_type" ? [] : [deploy("Deploy an incompatible schema", "changed_type")]),
  ];
}

/** Offers to skip a poison pill if a group keeps crashing on it. */
function skipping({ id, on_error, deserialization_errors }: Group): CommandOption[] {
  if (on_error !== "crash" || deserialization_errors === 0) return [];
  return [{ label: "Skip poison pills", cmd: { type: "set", target: `group:${id}`, key: "on_error", value: "skip" } }];
}

function elections({ part, partition: { leader, isr, replicas } }: TopicPartition): CommandOption[] {
  const cmd = { type: "elect", target: `part:${part}` } as const;
  const preferred = replicas[0]?.id;
  if (leader === null) return [{ label: "Run an unclean election", cmd: { ...cmd, unclean: true } }];
  return preferred !== undefined && preferred !== leader && isr.includes(preferred)
    ? [{ label: "Elect the preferred leader", cmd }]
    : [];
}
