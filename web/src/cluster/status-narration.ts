// Narrates a state without reference to past events: its most severe problem, or else an overview.

import type { Group, Id, Producer, State, Topic } from "../contract";
import { count, duration, list, number, SECOND, spelledCount, spellOut, type NarrationText } from "../text/format";
import { isUnderMinIsr, memberId, partitionsOf, type TopicPartition } from "./entities";
import { faultyEntities, narrateFault } from "./fault-narration";
import { groupTitle, partTitle, producerTitle, titleOf } from "./titles";

/** The narration text and the entity to highlight. */
export interface Narration {
  text: NarrationText;
  highlight: Id | null;
}

export const makeNarration = (highlight: Id | null, ...text: NarrationText): Narration => ({ text, highlight });

/** The smallest lag that is narrated as a problem. A lower lag is normal between commits. */
const NOTABLE_LAG = 30;
/** A transaction that outlasts its commit interval by this much is reported as blocking. */
const OVERDUE_US = 2 * SECOND;

/** Returns `null` if the cluster and its clients are healthy. */
export function narrateProblem(state: State, t_us: number): Narration | null {
  const [faulty] = faultyEntities(state);
  const fault = faulty && narrateFault(faulty, state);
  return (
    narrateUnavailability(state) ??
    narrateBlockedLso(state, t_us) ??
    state.groups.map((group) => narrateConsumerError(group, state)).find(Boolean) ??
    state.producers.map(narrateSerializerError).find(Boolean) ??
    (faulty && fault ? makeNarration(faulty, ...fault) : narrateRecovery(state))
  );
}

function subject(state: State, some: TopicPartition[]): string {
  const isListed = some.length <= (state.topics.length > 1 ? 2 : 3);
  const names = isListed ? list(some.map(({ part }) => partTitle(state, part))) : count(some.length, "partition");
  return `${names} ${some.length > 1 ? "are" : "is"}`;
}

const highlightOf = ([only, second]: TopicPartition[]) => (only && !second ? `part:${only.part}` : null);

function narrateUnavailability(state: State): Narration | null {
  const logs = partitionsOf(state);
  const offline = logs.filter(({ partition }) => partition.leader === null);
  if (offline.length > 0)
    return makeNarration(
      highlightOf(offline),
      `${subject(state, offline)} offline.`,
      "A partition without a leader can be neither written nor read.",
    );
  const short = logs.filter(({ partition, topic }) => isUnderMinIsr(topic, partition));
  if (short.length === 0) return null;
  return makeNarration(
    highlightOf(short),
    `${subject(state, short)} below min.insync.replicas.`,
    "Writes with acks=all are rejected until a follower rejoins the ISR.",
  );
}

function narrateRecovery(state: State): Narration | null {
  if (state.controller.active === null)
    return makeNarration(
      null,
      "No KRaft controller is active.",
      "Without an active controller, no partition leader can be elected.",
    );
  const fenced = state.brokers.find(({ is_fenced }) => is_fenced);
  if (fenced)
    return makeNarration(
      `broker:${fenced.id}`,
      `Broker ${fenced.id} is fenced.`,
      "The broker is unfenced once it has caught up with the metadata log.",
    );
  const under = partitionsOf(state).filter(
    ({ partition: { isr, adding, replicas } }) => isr.length + adding.length < replicas.length,
  );
  if (under.length === 0) return null;
  return makeNarration(
    highlightOf(under),
    `${subject(state, under)} under-replicated.`,
    "A follower rejoins the ISR when it has caught up with the leader.",
  );
}

function narrateBlockedLso(state: State, t_us: number): Narration | null {
  for (const { owner, state: phase, began_us } of state.transactions) {
    const group = state.groups.find((it) => it.members.some((member) => memberId(it, member) === owner));
    if (!group || phase !== "Ongoing" || t_us - (began_us ?? t_us) < group.commit_interval_us + OVERDUE_US) continue;
    const blocked = partitionsOf(state).find(
      ({ topic, partition }) => topic.id === group.output && partition.lso < partition.hw,
    );
    if (blocked)
      return makeNarration(
        `part:${blocked.part}`,
        `An open transaction holds the LSO of ${partTitle(state, blocked.part)} at ${number(blocked.partition.lso)}.`,
        `${titleOf(state, owner)} began it ${duration(t_us - (began_us ?? 0))} ago. read_committed consumers wait.`,
      );
  }
  return null;
}

export function narrateConsumerError(group: Group, state: State): Narration | null {
  const member = group.members.find(({ error }) => error);
  if (!member) return null;
  const id = memberId(group, member);
  if (member.error === "REGISTRY_UNAVAILABLE")
    return makeNarration(
      id,
      `${titleOf(state, id)} could not look up a schema in Schema Registry.`,
      "It cannot deserialize the record without that schema, so it retries.",
    );
  const stuck = group.offsets.find(({ poisoned, committed }) => poisoned !== null && (committed ?? 0) <= poisoned);
  if (!stuck || group.on_error !== "crash") return null;
  return makeNarration(
    `group:${group.id}`,
    `${groupTitle(group)} cannot deserialize offset ${number(stuck.poisoned)} of ${partTitle(state, `${group.topic}/${stuck.id}`)}.`,
    "The record is a poison pill: it crashes the consumer after every restart.",
  );
}

const SERIALIZER_ERRORS: Record<string, NarrationText> = {
  INCOMPATIBLE_SCHEMA: [
    "has an incompatible schema",
    "Schema Registry rejected the schema, so sends that use it fail.",
  ],
  REGISTRY_UNAVAILABLE: [
    "could not reach Schema Registry",
    "Its serializer needs a schema id before it can write a record.",
  ],
};

function narrateSerializerError(producer: Producer): Narration | null {
  // Also check `schema_id`: `error` stays set until the next ack, even if the serializer has since obtained an id.
  const text = producer.schema && producer.schema_id === null && SERIALIZER_ERRORS[producer.error ?? ""];
  return text ? makeNarration(`prod:${producer.id}`, `${producerTitle(producer)} ${text[0]}.`, text[1]) : null;
}

/** Describes a healthy cluster. `invitation` is the second sentence if there is nothing to explain. */
export function narrateOverview(state: State, invitation: string): NarrationText {
  if (state.topics.length === 0) return ["The cluster has no topics.", invitation];
  const empty = state.groups.find(({ members }) => members.length === 0);
  if (empty) return [`${groupTitle(empty)} has no consumers.`, "Any offsets that it has committed are kept."];
  const late = state.groups.find(({ lag }) => lag !== null && lag >= NOTABLE_LAG);
  if (late?.lag)
    return [
      `${groupTitle(late)} has a lag of ${number(late.lag)}.`,
      "Lag is the log end offset minus the committed offset, over all partitions.",
    ];
  const crowded = state.groups.find(({ idle, members, offsets }) => idle > 0 && members.length > offsets.length);
  if (crowded)
    return [
      `${groupTitle(crowded)} has ${spelledCount(crowded.idle, "idle consumer")}.`,
      "Each partition is assigned to only one consumer in a group.",
    ];
  const compacted = state.topics.find(({ config }) => config["cleanup.policy"] === "compact");
  if (compacted) return narrateCompaction(compacted, state);
  if (state.producers.length === 0) return ["The cluster has no producers.", invitation];
  const sending = state.producers.filter(({ rate }) => rate > 0);
  if (sending.length === 0) return ["No producer is sending records: the rate is 0.", invitation];
  const hot = sending.find(({ keys, config }) => keys.dist === "hot" && config.partitioner !== "round_robin")?.keys;
  if (hot?.dist === "hot" && (hot.salts ?? 1) <= 1)
    return [`The key ${hot.key} is hot.`, "All its records go to one partition, and so to one consumer per group."];
  return [describeTopology(state), invitation];
}

/** Describes the topology only. Traffic is omitted, because a producer may have stopped at its record limit. */
function describeTopology(state: State): string {
  const logs = partitionsOf(state);
  const [used, all] = [
    new Set(logs.flatMap(({ partition }) => partition.replicas.map(({ id }) => id))).size,
    state.brokers.length,
  ];
  const topics =
    state.topics.length > 1
      ? `The ${spelledCount(state.topics.length, "topic")} have`
      : `Topic ${state.topics[0]?.id} has`;
  const brokers = `${used < all ? `${spellOut(used)} of ` : ""}${spelledCount(all, "broker")}`;
  return `${topics} ${spelledCount(logs.length, "partition")} on ${brokers}.`;
}

function narrateCompaction({ id, partitions }: Topic, { producers, groups }: State): NarrationText {
  if (producers.some(({ topic, keys, rate }) => topic === id && rate > 0 && keys.dist === "none"))
    return [
      `Topic ${id} rejects records without a key.`,
      "The topic is compacted, and compaction needs a key for every record.",
    ];
  const explanation = "The latest record of each key is kept, at its original offset.";
  // Give no count of removed records for a group's output topic, where transaction markers also take up offsets.
  if (groups.some(({ output }) => output === id)) return [`Topic ${id} is compacted.`, explanation];
  const removed = partitions.reduce((sum, { start, leo, records }) => sum + leo - start - records, 0);
  return removed > 0
    ? [`Compaction has removed ${count(removed, "record")} from ${id}.`, explanation]
    : [
        `Compaction has removed nothing from ${id} yet.`,
        "It removes only superseded records in closed segments (see segment.ms).",
      ];
}
