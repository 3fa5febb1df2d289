// The actions that the user can apply to the entities of a simulated cluster.

import { MANUAL_SEND_VALUE } from "../cluster/journey";
import { ledBy, lookUp, memberId } from "../cluster/entities";
import type { ActiveFault, Broker, Command, Fault, Id, State } from "../contract";
import type { Action } from "../controls/action";
import { count } from "../text/format";
import { endsProcess, nameOf, partName } from "../text/names";
import type { Player } from "../simulation/player";

interface CommandOption {
  label: string;
  note?: string;
  cmd: Command;
}

const fault = (fault: Fault, target: Id, label: string, note: string, from?: string): CommandOption => ({
  label,
  note,
  cmd: { type: "fault", fault, target, from },
});
export const bind = (player: Player, options: CommandOption[]): Action[] =>
  options.map(({ cmd, ...words }) => ({ ...words, run: () => player.command(cmd) }));

/**
 * Returns the panel's buttons for an entity: its regular actions, then the first two options from `faultsOf`. If the
 * entity has an active fault, the first of those options heals it.
 */
export function actionsFor(id: Id, state: State, player: Player): Action[] {
  return bind(player, [...changes(id, state), ...sendsTo(id, state), ...faultsOf(id, state).slice(0, 2)]);
}

/**
 * Returns the items of the "Break something" menu: all faults of the selected entity. Without a selection, it offers
 * several faults for a broker that leads partitions, and one fault for a consumer.
 */
export function faultMenu(state: State, player: Player): Action[] {
  const consumers = state.groups.flatMap((group) =>
    group.members.map((member) => ({ ...member, id: memberId(group, member) })),
  );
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
  const selectionFaults = faultsOf(player.selected.value ?? "", state);
  const options =
    selectionFaults.length > 0
      ? selectionFaults
      : [...faultsOfActive(brokers).slice(0, 6), ...faultsOfActive(consumers).slice(0, 1)];
  if (
    [...brokers, ...consumers, ...state.producers, ...state.controller.voters].some(({ faults }) => faults.length > 0)
  ) {
    options.push({
      label: "Mend everything",
      note: "all that has stopped starts again",
      cmd: { type: "heal", target: "cluster" },
    });
  }
  return bind(player, options);
}

export function faultsOf(id: Id, state: State): CommandOption[] {
  const { broker, log, member, producer, voter } = lookUp(state, id);
  const host = broker ?? state.brokers.find((each) => each.id === log?.partition.leader);
  if (host) return withHealAction(`broker:${host.id}`, host.faults, brokerFaults(host, state));
  if (voter) {
    const target = `ctrl:${voter.id}`;
    return withHealAction(target, voter.faults, [
      fault("crash", target, `Stop ${nameOf(target)}`, "records keep flowing without it"),
      fault("cut", target, "Cut it off", "it runs, and nobody hears it"),
    ]);
  }
  if (producer)
    return withHealAction(id, producer.faults, [
      fault("deaf", id, "Lose its answers", "it sends the same records again"),
      fault("cut", id, "Cut it off", "its records wait, then time out"),
    ]);
  if (!member) return [];
  return withHealAction(id, member.faults, [
    fault("crash", id, `Stop ${member.id}`, "what it has not committed comes again"),
    fault("slow", id, `Slow ${member.id} down`, "each record takes a second, and lag grows"),
    fault("freeze", id, `Freeze ${member.id}`, "its heartbeats go on, and it reads nothing"),
    fault("cut", id, `Cut ${member.id} off`, "its session runs out"),
    fault("stop", id, `Shut ${member.id} down`, "it commits and leaves at once"),
  ]);
}

function brokerFaults(broker: Broker, state: State): CommandOption[] {
  const [id, name, led] = [`broker:${broker.id}`, `Broker ${broker.id}`, ledBy(state, broker.id)];
  const loss =
    led.length > 1
      ? `${count(led.length, "partition")} need a new leader`
      : led[0]
        ? `${partName(led[0].part)} needs a new leader`
        : "its copies fall behind";
  return [
    fault("crash", id, `Stop ${name}`, loss),
    fault("slow", id, "Slow it down", "writes with acks=all wait for it"),
    fault(
      "freeze",
      id,
      `Freeze ${name}`,
      led.length > 0 ? "it wakes up and still thinks it leads" : "it copies nothing, and sends no heartbeats",
    ),
    fault("cut", id, `Cut ${name} off from the other brokers`, "copies fall behind on both sides", "brokers"),
    fault("kill", id, `Kill the process of ${name}`, "its sockets close, so the controller knows at once"),
    fault("stop", id, `Shut ${name} down`, "it hands its partitions over first"),
    fault("cut", id, `Leave ${name} alone with its clients`, "it is replaced, and does not hear of it", "nodes"),
    fault("wipe", id, `Destroy the disk of ${name}`, "it must copy everything anew"),
  ];
}

/** Adds a heal action if the target has faults. A stopped target can only be restarted. */
function withHealAction(target: Id, faults: ActiveFault[], options: CommandOption[]): CommandOption[] {
  if (faults.length === 0) return options;
  const cmd: Command = { type: "heal", target };
  if (faults.some(({ fault }) => endsProcess(fault)))
    return [{ label: `Restart ${nameOf(target)}`, note: "it catches up with what it missed", cmd }];
  return [
    { label: `Mend ${nameOf(target)}`, note: "its faults end", cmd },
    ...options.filter(({ cmd }) => !faults.some(({ fault }) => cmd.type === "fault" && cmd.fault === fault)),
  ];
}

/**
 * If `id` is a follower replica, returns an action that produces to that replica. The action shows that a follower
 * rejects writes.
 */
function sendsTo(id: Id, state: State): CommandOption[] {
  const { log, broker } = lookUp(state, id);
  const producer = state.producers.find(({ topic }) => topic === log?.topic.id);
  if (!log || !producer || !broker?.is_running || [null, broker.id].includes(log.partition.leader)) return [];
  // A compacted topic rejects records without a key.
  const key = log.topic.config["cleanup.policy"]?.includes("compact") ? "by-hand" : null;
  return [
    {
      label: "Send a record here",
      cmd: {
        type: "send",
        prod: producer.id,
        key,
        value: MANUAL_SEND_VALUE,
        partition: log.partition.id,
        to: broker.id,
      },
    },
  ];
}

function changes(id: Id, state: State): CommandOption[] {
  const { kind, name, topic, log, producer } = lookUp(state, id);
  if (producer) return [{ label: "Send a record", cmd: { type: "send", prod: name, value: MANUAL_SEND_VALUE } }];
  if (kind === "cons") return [{ label: `Remove ${nameOf(id)}`, cmd: { type: "remove", target: id } }];
  if (kind === "group")
    return [
      { label: "Add a consumer", cmd: { type: "add", what: "member", group: name } },
      { label: "Read all again", cmd: { type: "seek", target: id, to: "earliest" } },
    ];
  if (!log)
    return topic
      ? [
          {
            label: "Add a partition",
            cmd: { type: "set", target: id, key: "partitions", value: topic.partitions.length + 1 },
          },
        ]
      : [];
  const {
    leader,
    isr,
    replicas: [preferred],
  } = log.partition;
  const target = `part:${log.part}`;
  if (leader === null) return [{ label: "Elect an unclean leader", cmd: { type: "elect", target, unclean: true } }];
  return preferred && preferred.id !== leader && isr.includes(preferred.id)
    ? [{ label: "Elect the preferred leader", cmd: { type: "elect", target } }]
    : [];
}
