// Describes an entity's active fault and its consequence. The text is derived from the current state, so it never goes
// stale.

import type { ActiveFault, Broker, Fault, Group, Id, Member, Producer, State } from "../contract";
import { duration, number, type NarrationText } from "../text/format";
import { endsProcess, isShuttingDown, nameOf } from "../text/names";
import { lookUp, memberId, partitionsOf } from "./entities";
import { titleOf } from "./titles";

const PREDICATES: Record<Fault, string> = {
  crash: "has crashed",
  kill: "was killed",
  wipe: "has lost its disk",
  power_loss: "has lost power",
  stop: "was shut down",
  freeze: "is frozen",
  hung_disk: "waits for its disk",
  slow: "is slow",
  cut: "is isolated",
  deaf: "receives no responses",
};

const PEERS: Record<string, string> = {
  all: "",
  nodes: " from the rest of the cluster",
  brokers: " from the other brokers",
  controllers: " from the controllers",
  clients: " from its clients",
};

/** Returns the ids of all entities that have an active fault, the most recently affected first. */
export function faultyEntities(state: State): Id[] {
  const entities = [
    ...state.controller.voters.map(({ id, faults }) => ({ id: `ctrl:${id}`, faults })),
    ...state.brokers.map(({ id, faults }) => ({ id: `broker:${id}`, faults })),
    ...state.producers.map(({ id, faults }) => ({ id: `prod:${id}`, faults })),
    ...state.groups.flatMap((group) => group.members.map((it) => ({ id: memberId(group, it), faults: it.faults }))),
    { id: "registry", faults: state.registry?.faults ?? [] },
  ];
  const since = ({ faults }: { faults: ActiveFault[] }) => Math.max(...faults.map(({ since_us }) => since_us));
  return entities
    .filter(({ faults }) => faults.length > 0)
    .sort((a, b) => since(b) - since(a))
    .map(({ id }) => id);
}

/** Returns `null` if the entity has no active fault. */
export function narrateFault(id: Id, state: State): NarrationText | null {
  const { broker, voter, producer, group, member } = lookUp(state, id);
  const faults = (broker ?? voter ?? producer ?? member ?? (id === "registry" ? state.registry : null))?.faults ?? [];
  const active = faults.find(({ fault }) => endsProcess(fault)) ?? faults.at(-1);
  if (!active) return null;
  const { fault, from } = active;
  const peer = fault === "cut" && from ? (PEERS[from] ?? ` from ${nameOf(from)}`) : "";
  const isRunning = broker?.is_running ?? (member !== undefined && member.state !== "dead");
  const predicate = isShuttingDown(faults, isRunning) ? "is shutting down" : PREDICATES[fault];
  const headline = `${titleOf(state, id)} ${predicate}${peer}.`;
  if (broker) return [headline, effectOnBroker(broker, active, state)];
  if (voter) return [headline, effectOnQuorum(voter.id, fault, state)];
  if (producer) return [headline, effectOnProducer(producer, fault)];
  if (group && member) return [headline, effectOnConsumer(group, member, fault, state)];
  return [headline, "Clients keep using cached schemas, but cannot register or look up others."];
}

function effectOnBroker(broker: Broker, { fault, from }: ActiveFault, state: State): string {
  const session = duration(broker.session_us);
  const hasReplicas = partitionsOf(state).some(({ partition }) =>
    partition.replicas.some(({ id }) => id === broker.id),
  );
  if (state.controller.active === null && !broker.is_fenced)
    return "No controller is active, so no leader or ISR can change.";
  if (fault === "kill" || fault === "wipe")
    return `Ottla detects the closed connection. Kafka would wait up to ${session}.`;
  if (!hasReplicas) return "It holds no replica of the topics shown here.";
  if (fault === "power_loss") return "The records that it had not flushed to disk are gone.";
  if (broker.is_fenced) return "The controller has fenced it, so it cannot be elected leader.";
  if (fault === "stop") return "A controlled shutdown first moves leadership to other in-sync replicas.";
  if (fault === "slow") return "While it is an in-sync follower, acks=all writes wait for it.";
  if (fault === "hung_disk") return "It cannot append records, but the controller still receives its heartbeats.";
  if (fault === "deaf") return "Its requests time out, so it cannot replicate from other brokers.";
  if (from === "clients") return "The controller still receives its heartbeats, and does not replace it.";
  if (from?.startsWith("broker")) return "Replication stalls, but the controller still receives its heartbeats.";
  if (from?.startsWith("prod:") || from?.startsWith("cons:")) return "Requests from that client time out.";
  return `The controller fences it ${session} after its last heartbeat.`;
}

function effectOnQuorum(id: number, fault: Fault, { controller: { active, voters } }: State): string {
  if (active === null) return "No controller is active, so no partition leader can be elected.";
  const reachable = voters.filter(({ faults }) => faults.every(({ fault }) => fault === "slow"));
  if (active !== id)
    return reachable.length > voters.length / 2
      ? `Controller ${active} is active, and the quorum works with a majority.`
      : "The quorum has lost its majority, so metadata cannot change.";
  if (fault === "slow") return "Metadata changes, such as leader elections, take longer.";
  return voters.length > 1
    ? "Metadata cannot change until a reachable majority has a leader."
    : "Metadata cannot change until the brokers can reach the controller.";
}

function effectOnProducer({ source }: Producer, fault: Fault): string {
  if (endsProcess(fault))
    return source
      ? `After a restart it resumes from its stored source offset, ${source.stored}.`
      : "Any records that were still in its buffer are lost.";
  return fault === "deaf"
    ? "It cannot tell whether the leader appended the records that it sent."
    : "Records that it cannot deliver stay in its buffer until they time out.";
}

function effectOnConsumer(group: Group, member: Member, fault: Fault, { transactions }: State): string {
  const open = transactions.find(({ owner, state }) => owner === memberId(group, member) && state === "Ongoing");
  if (fault === "slow") return "It keeps sending heartbeats, but processes each record more slowly.";
  if (fault === "stop" && !group.is_static)
    return "A clean shutdown leaves the group without waiting for a session timeout.";
  if (open) return "Its open transaction holds back the LSO until the coordinator aborts it.";
  if (group.is_share) return "If it does not acknowledge its record, the leader delivers that record again.";
  if (group.members.every(({ state, assigned }) => state === "dead" && assigned.length === 0))
    return `No consumer of ${group.id} is running, and its lag is ${number(group.lag)}.`;
  if (member.assigned.length === 0 || !group.offsets.some(({ owner }) => owner === member.id))
    return `No partition of ${group.topic} is assigned to it.`;
  return fault === "freeze"
    ? "It keeps its partitions until max.poll.interval.ms expires."
    : `The coordinator removes it ${duration(group.session_us)} after its last heartbeat.`;
}
