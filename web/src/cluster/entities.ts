// Lookups and captions for the entities in a state. The drawing, the tables and the panel share them to stay
// consistent.

import type {
  ActiveFault,
  Broker,
  Cell,
  Group,
  GroupOffset,
  GroupRole,
  Id,
  Member,
  Message,
  Part,
  Partition,
  Producer,
  Registry,
  Replica,
  State,
  Topic,
  Transaction,
} from "../contract";
import { count, number } from "../text/format";
import { faultCaption, partitionNames, processCaption, splitId } from "../text/names";

export interface TopicPartition {
  part: Part;
  topic: Topic;
  partition: Partition;
}

/** Whether `acks=all` writes are rejected. The replicas that a move is adding do not raise the minimum. */
export function isUnderMinIsr(topic: Topic, partition: Partition): boolean {
  return partition.isr.length < Math.min(topic.min_isr, replicaCount(partition));
}

/** Whether a reassignment of the partition is in progress. */
export const isMoving = ({ adding, removing }: Partition) => adding.length + removing.length > 0;

/** Returns the number of replicas, without those that a move is still adding. */
export const replicaCount = ({ replicas, adding }: Partition) => replicas.length - adding.length;

/** Returns the replication factor that is in effect: `3`, or `1 to 3` if only some partitions have been moved. */
export function replicationFactorOf({ rf, partitions }: Topic, { src }: State): string {
  // The live cluster's drawing may have only some of a topic's partitions.
  if (src === "live" || partitions.length === 0) return `${rf}`;
  const counts = partitions.map(replicaCount);
  return [...new Set([Math.min(...counts), Math.max(...counts)])].join(" to ");
}

export const partitionsOf = (state: State): TopicPartition[] =>
  state.topics.flatMap((topic) =>
    topic.partitions.map((partition) => ({ part: `${topic.id}/${partition.id}`, topic, partition })),
  );
export const findPartition = (state: State, part?: Part) => partitionsOf(state).find((each) => each.part === part);
export const ledBy = (state: State, broker: number) =>
  partitionsOf(state).filter(({ partition }) => partition.leader === broker);
export const memberId = (group: Group, member: Member): Id => `cons:${group.id}/${member.id}`;

/** Returns the consumer that owns the partition of `offsets`, or the group's first consumer if none does. */
export const consumerOf = (group: Group, offsets: GroupOffset | undefined = group.offsets[0]): Member | undefined =>
  group.members.find(({ id }) => id === offsets?.owner) ?? group.members[0];

/**
 * Resolves an id to its entity and the entity's parents. For example, a replica resolves to its partition, topic and
 * broker.
 */
export function lookUp(state: State, id: Id) {
  const [kind, name] = splitId(id);
  const named = <T extends { id: string | number }>(entities: T[], ...kinds: string[]) =>
    entities.find((entity) => kinds.includes(kind) && String(entity.id) === name);
  const [part, host] = kind === "part" || kind === "rep" ? name.split("@") : [];
  const log = findPartition(state, part);
  const memberOf = (group: Group) => group.members.find((member) => memberId(group, member) === id);
  const group = named(state.groups, "group", "coordinator") ?? state.groups.find(memberOf);
  const { active, voters } = state.controller;
  return {
    kind,
    name,
    log,
    group,
    member: group && memberOf(group),
    topic: named(state.topics, "topic") ?? log?.topic,
    broker: named(state.brokers, "broker") ?? state.brokers.find((broker) => String(broker.id) === host),
    producer: named(state.producers, "prod"),
    transaction: named(state.transactions, "txn"),
    registry: (id === "registry" && state.registry) || undefined,
    voter: id === "ctrl:active" ? (voters.find((voter) => voter.id === active) ?? voters[0]) : named(voters, "ctrl"),
  };
}

export type ReplicaLog = NonNullable<ReturnType<typeof replicaLogOf>>;

/** Resolves the id of a replica, or the id of a partition to its leader's replica. */
export function replicaLogOf(state: State, id: Id) {
  const { log, broker } = lookUp(state, id);
  const replica = log?.partition.replicas.find((it) => it.id === (broker?.id ?? log.partition.leader));
  return log && replica && { id: `rep:${log.part}@${replica.id}`, partition: log.partition, replica };
}

export function roleOf({ leader, isr }: Partition, { id }: Replica) {
  if (leader === null) return "offline";
  return leader === id ? "leader" : isr.includes(id) ? "follower" : "out of sync";
}

/** Like `roleOf`, but claims nothing that only a controller could confirm. */
export function knownRoleOf(state: State, partition: Partition, replica: Replica) {
  const role = roleOf(partition, replica);
  if (role === "offline" || !hasStaleMetadata(state)) return role;
  return role === "leader" ? "last leader" : "replica";
}

/** Returns how many offsets a replica is behind the leader, or 0 if its log end offset is unknown. */
export const replicaLag = (partition: Partition, { leo, diverges_at }: Replica) =>
  Math.max(0, partition.leo - (diverges_at ?? leo ?? partition.leo));

/** `Replica.tail` holds the whole log if it is shorter than this. */
const TAIL_LENGTH = 12;

/** Returns the cells that the state has for a replica, including those that compaction has removed. */
export const cellsOn = ({ tail = [], removed }: Partial<Replica> = {}) => (removed ? [...removed, ...tail] : tail);

/**
 * Returns a predicate for the offsets that compaction has removed from a replica. It can detect gaps only among the
 * replica's most recent records.
 */
export function compactedOn({ tail = [], removed = [] }: Partial<Replica> = {}) {
  const [from, to] = [tail.length < TAIL_LENGTH ? 0 : (tail[0]?.offset ?? 0), tail.at(-1)?.offset ?? 0];
  const isIn = (cells: Cell[], offset: number) => cells.some((cell) => cell.offset === offset);
  return (offset: number) => isIn(removed, offset) || (from <= offset && offset < to && !isIn(tail, offset));
}

/** Returns a caption for a broker's problem, or `null` if it is healthy. */
export const brokerProblem = ({ faults, is_running, is_fenced }: Broker, t_us?: number) =>
  processCaption(faults, is_running, t_us) ?? (!is_running ? "stopped" : is_fenced ? "fenced" : null);

/** Returns whether a network partition separates a node from all others, or from any of `sides`. */
export const isCutOff = (faults: ActiveFault[], ...sides: string[]) =>
  faults.some(({ fault, from }) => fault === "cut" && ["all", ...sides].includes(from ?? "all"));

/** Returns whether a network partition separates two brokers. */
export const areSeparated = (a: Broker, b: Broker) =>
  isCutOff(a.faults, "nodes", "brokers", `broker:${b.id}`) || isCutOff(b.faults, "nodes", "brokers", `broker:${a.id}`);

const isResponsive = ({ is_running, faults }: Broker) =>
  is_running && !faults.some(({ fault }) => fault === "freeze" || fault === "deaf");

/** Returns whether one broker can currently fetch from the other. */
export const canReplicate = (a?: Broker, b?: Broker) =>
  a !== undefined && b !== undefined && isResponsive(a) && isResponsive(b) && !areSeparated(a, b);

/** Returns whether a consumer's message is for the group coordinator. */
export const isGroupApi = ({ api }: Message) => /Group|Heartbeat|OffsetCommit|OffsetFetch/.test(api);

/** Returns whether a transactional producer's message is for the transaction coordinator. */
export const isTransactionApi = ({ api }: Message) => /InitProducerId|ToTxn|EndTxn/.test(api);

/** The `state` of an entry that is no group, but lists the live cluster's consumers that read a topic without one. */
export const NO_GROUP = "No group";

export function lagCaption({ lag, commit, offsets }: Group): string {
  // In a real cluster (where `commit` is `null`), committed offsets are the only evidence of progress. If the group has
  // none, say so instead of showing a lag of 0 or an unknown lag.
  if (!lag && commit === null && offsets.every(({ committed }) => committed === null)) return "no commits";
  return lag === null ? "lag unknown" : `lag ${number(lag)}`;
}

const MEMBER_STATES = {
  active: "",
  joining: "joining",
  idle: "idle",
  paused: "paused",
  out: "not a member",
  dead: "stopped",
};
const MEMBER_ERRORS = { DESERIALIZATION_ERROR: "cannot deserialize", REGISTRY_UNAVAILABLE: "no registry" };

/** Returns why a consumer is not reading, or "" if it is. */
export const memberStatus = ({ state, faults, error }: Member) =>
  processCaption(faults, state !== "dead") ?? (error ? MEMBER_ERRORS[error] : MEMBER_STATES[state]);

export const memberCaption = (member: Member) =>
  [memberStatus(member), partitionNames(member.assigned)].filter(Boolean).join(", ");

/** The names of the real systems that the simulated connectors and processors represent. */
export const SOURCE_ROLE = "Kafka Connect source";
export const GROUP_ROLES = { sink: "Kafka Connect sink", processor: "Stream processor" };

export const roleNote = (role: GroupRole) => `${GROUP_ROLES[role]} (stand-in)`;

/** Returns the lines below a group's name. `word` is the glossary term that a line names. */
export function groupNotes({ role, out_of_order }: Group): { text: string; word?: string; isProblem?: boolean }[] {
  return [
    ...(role ? [{ text: roleNote(role), word: role === "sink" ? "Kafka Connect" : "Stream processor" }] : []),
    ...(out_of_order > 0 ? [{ text: `${count(out_of_order, "record")} out of order`, isProblem: true }] : []),
  ];
}

export const producerCaption = ({ note, source, config }: Producer) =>
  note ?? (source ? `reads ${source.table}` : `acks=${config.acks}`);

export function controllerCaption({ controller, brokers }: State): string {
  if (controller.active === null) return "no active controller";
  const fenced = brokers.filter((broker) => broker.is_fenced).length;
  return fenced > 0 ? `${fenced} of ${count(brokers.length, "broker")} fenced` : "metadata, leaders, ISR";
}

/** Describes where a coordinator runs. */
export const hostCaption = (broker: number | null) => (broker === null ? "unavailable" : `on Broker ${broker}`);

/** A plain-language caption for each of Kafka's transaction states. */
export const TRANSACTION_STATES: Record<Transaction["state"], string> = {
  Empty: "no transaction",
  Ongoing: "transaction open",
  PrepareCommit: "committing",
  PrepareAbort: "aborting",
  CompleteCommit: "committed",
  CompleteAbort: "aborted",
};

export const transactionOf = ({ transactions }: State, group: Group, member = consumerOf(group)) =>
  member && transactions.find(({ owner }) => owner === memberId(group, member));

/** Returns the time until the coordinator aborts the transaction, or `null` if none is open. */
export const timeLeft = ({ state, began_us, timeout_us }: Transaction, t_us: number) =>
  state === "Ongoing" && began_us !== null ? Math.max(0, began_us + timeout_us - t_us) : null;

export const transactionCaption = ({ state, coordinator }: Transaction) =>
  coordinator === null ? "unavailable" : `${TRANSACTION_STATES[state]}, ${hostCaption(coordinator)}`;

/** Returns a caption for the registry's problem, or `null` if it is healthy. */
export const registryProblem = ({ faults, is_running, leader }: Registry) =>
  faultCaption(faults) ?? (!is_running ? "stopped" : leader === null ? "_schemas is offline" : null);

export function registryCaption(registry: Registry): string {
  const schemas = new Set(registry.subjects.flatMap(({ versions }) => versions.map(({ id }) => id)));
  return registryProblem(registry) ?? count(schemas.size, "Avro schema");
}

export const groupType = ({ is_share }: Group) => (is_share ? "Share group" : "Consumer group");

/** Returns the ids of the consumers that a partition is assigned to. Only a share group can have several. */
export const assigneesOf = ({ is_share, members }: Group, { id, owner }: GroupOffset): string[] =>
  is_share ? members.filter(({ assigned }) => assigned.includes(id)).map(({ id }) => id) : owner ? [owner] : [];

/** A topic of which a drawing may have only some partitions. `partition_count` is then the number of all. */
export type PartialTopic = Topic & { partition_count?: number };

/** Counts a topic's partitions: `3 partitions`, or `6 of 12 partitions` if only some are drawn. */
export function countPartitions({ partitions, partition_count = partitions.length }: PartialTopic): string {
  const all = count(partition_count, "partition");
  return partitions.length === partition_count ? all : `${partitions.length} of ${all}`;
}

/** Whether a real cluster lacks a controller, so that its leaders and ISRs are only the last known ones. */
export const hasStaleMetadata = ({ src, controller }: State) => src === "live" && controller.active === null;
