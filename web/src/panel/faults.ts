// The faults that the user can inject into each kind of entity, and the commands that clear them.

import { ledBy, lookUp, memberId } from "../cluster/entities";
import { partTitle } from "../cluster/titles";
import type { ActiveFault, Broker, Command, Fault, Group, Id, Member, Producer, State } from "../contract";
import { count, duration } from "../text/format";
import { endsProcess, nameOf } from "../text/names";

export interface CommandOption {
  label: string;
  note?: string;
  cmd: Command;
}

const fault = (fault: Fault, target: Id, label: string, note: string, from?: string): CommandOption => ({
  label,
  note,
  cmd: { type: "fault", fault, target, from },
});

/** Returns the faults that apply to an entity. If it has an active fault, the first option clears it. */
export function faultsOf(id: Id, state: State): CommandOption[] {
  const { broker, log, group, member, producer, voter, registry, transaction } = lookUp(state, id);
  const hostId = broker?.id ?? log?.partition.leader ?? transaction?.coordinator;
  const host = state.brokers.find((each) => each.id === hostId);
  if (host) return withRecovery(`broker:${host.id}`, host.faults, brokerFaults(host, state));
  if (voter) return withRecovery(`ctrl:${voter.id}`, voter.faults, controllerFaults(voter.id, state));
  if (producer) return withRecovery(id, producer.faults, producerFaults(producer));
  if (registry)
    return withRecovery(id, registry.faults, [
      fault("crash", id, "Crash Schema Registry", "clients continue with their cached schemas"),
      fault("cut", id, "Isolate Schema Registry", "requests for uncached schemas fail"),
    ]);
  if (!group || transaction) return [];
  if (member) return consumerFaults(group, member);
  // A connector or stream processor is drawn as one entity, so it offers the faults of its consumers.
  const perMember = group.role ? group.members.map((each) => consumerFaults(group, each)) : [];
  return perMember.flatMap((options) => (perMember.length > 1 ? options.slice(0, 1) : options));
}

function brokerFaults(broker: Broker, state: State): CommandOption[] {
  const [id, name, led] = [`broker:${broker.id}`, `Broker ${broker.id}`, ledBy(state, broker.id)];
  const session = duration(broker.session_us);
  const leads = led.length === 1 && led[0] ? partTitle(state, led[0].part) : count(led.length, "partition");
  const detection = `Ottla detects it at once; Kafka would wait up to ${session}`;
  return [
    fault(
      "crash",
      id,
      `Crash ${name}`,
      `${led.length > 0 ? `it leads ${leads}; ` : ""}its session times out after ${session}`,
    ),
    fault("slow", id, `Slow down ${name}`, "acks=all writes wait for it while it is an in-sync follower"),
    fault("freeze", id, `Freeze ${name}`, "the process is suspended, as in a long GC pause"),
    fault("cut", id, `Isolate ${name} from the other brokers`, "replication to and from it stalls", "brokers"),
    fault("kill", id, `Kill the process of ${name}`, detection),
    fault("stop", id, `Shut down ${name}`, "a controlled shutdown moves leadership first"),
    fault("cut", id, `Isolate ${name} from the cluster`, "only clients can still reach it", "nodes"),
    fault("power_loss", id, `Cut the power of ${name}`, "a crash that also loses the records in its page cache"),
    fault("hung_disk", id, `Make the disk of ${name} hang`, "it cannot append, but keeps sending heartbeats"),
    fault("wipe", id, `Erase the disk of ${name}`, `its logs are lost. ${detection}`),
  ];
}

function controllerFaults(voter: number, { controller }: State): CommandOption[] {
  const id = `ctrl:${voter}`;
  const healthy = controller.voters.filter((other) => other.id !== voter && other.faults.length === 0);
  const effect =
    healthy.length > controller.voters.length / 2
      ? "the other controllers are still a majority"
      : "without a majority, no partition leader can be elected";
  return [fault("crash", id, `Crash ${nameOf(id)}`, effect), fault("cut", id, `Isolate ${nameOf(id)}`, effect)];
}

function producerFaults({ id: name, source }: Producer): CommandOption[] {
  const id = `prod:${name}`;
  const effect = source
    ? "after a restart, it resumes from its stored source offset"
    : "the records in its buffer are lost";
  return [
    fault("crash", id, `Crash ${name}`, effect),
    fault("deaf", id, `Drop responses to ${name}`, "it receives no acks"),
    fault("cut", id, `Isolate ${name}`, "its records stay in the buffer until they time out"),
  ];
}

function consumerFaults(group: Group, member: Member): CommandOption[] {
  const id = memberId(group, member);
  const name = group.role && group.members.length === 1 ? group.id : member.id;
  const options = [
    fault("crash", id, `Crash ${name}`, "it stops without committing or leaving the group"),
    fault("slow", id, `Slow down ${name}`, "each record takes 1 s to process"),
    fault("freeze", id, `Freeze ${name}`, "it stops polling, but keeps sending heartbeats"),
    fault("cut", id, `Isolate ${name}`, `its session times out after ${duration(group.session_us)}`),
    fault("stop", id, `Shut down ${name}`, "it closes cleanly"),
  ];
  return withRecovery(id, member.faults, options, name);
}

/** Adds an option that clears the target's faults, if it has any. A stopped target can only be restarted. */
function withRecovery(
  target: Id,
  faults: ActiveFault[],
  options: CommandOption[],
  name = nameOf(target),
): CommandOption[] {
  if (faults.length === 0) return options;
  const cmd: Command = { type: "heal", target };
  if (faults.some(({ fault }) => endsProcess(fault)))
    return [{ label: `Restart ${name}`, note: "starts the process again", cmd }];
  return [
    { label: `Recover ${name}`, note: "clears its faults", cmd },
    ...options.filter(({ cmd }) => !faults.some(({ fault }) => cmd.type === "fault" && cmd.fault === fault)),
  ];
}
