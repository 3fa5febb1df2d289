// Describes the selected entity for the panel: a one-line summary followed by its values.

import {
  assigneesOf,
  brokerProblem,
  hasStaleMetadata,
  knownRoleOf,
  ledBy,
  lookUp,
  memberStatus,
  replicaLag,
  partitionsOf,
  type TopicPartition,
} from "../cluster/entities";
import { memberName } from "../cluster/member-names";
import { groupTitle, producerTitle } from "../cluster/titles";
import type { Broker, Config, Group, Id, Member, Producer, State, Topic } from "../contract";
import { capitalize, count, duration, number } from "../text/format";
import { brokerNames, faultCaption, nameOf, partName, SCHEMA_FIELDS } from "../text/names";
import { describeRegistry, describeTransaction, pipelineFacts, StandIn, summarizeRole } from "./describe-pipeline";
import { brokerName, wrappable, type Description, type Fact } from "./facts";

const METADATA_SHOWN = 6;

/** Returns `null` if the entity does not exist in `state`. */
export function describe(id: Id, state: State, t_us: number): Description | null {
  const { kind, log, topic, broker, producer, group, member, registry, transaction } = lookUp(state, id);
  if (registry) return describeRegistry(registry);
  if (transaction) return describeTransaction(transaction, t_us);
  if (kind === "ctrl") return describeController(state);
  if (kind === "coordinator") return describeCoordinator(state);
  if (log) return describePartition(log, state, broker);
  if (topic) return describeTopic(topic);
  if (broker) return describeBroker(broker, state, t_us);
  if (producer) return describeProducer(producer);
  if (group) return member ? describeMember(group, member, t_us) : describeGroup(group, state);
  return null;
}

const settings = (config: Config, ...keys: string[]) =>
  keys.map((key): Fact | false => config[key] !== undefined && { name: <code>{key}</code>, value: config[key] });
const heartbeat = (t_us: number, last_heartbeat_us: number | null, session_us: number): (Fact | false)[] => [
  last_heartbeat_us !== null && {
    name: "Last heartbeat",
    value: `${duration(Math.max(0, t_us - last_heartbeat_us))} ago`,
  },
  session_us > 0 && { name: "Session timeout", value: duration(session_us) },
];

function describePartition({ part, topic, partition }: TopicPartition, state: State, broker?: Broker): Description {
  const name = partName(part);
  const own = partition.replicas.find(({ id }) => id === broker?.id);
  const roles = {
    leader: `The leader, in epoch ${partition.epoch}. It handles all writes to ${name}, and by default all reads.`,
    follower: "An in-sync follower. It fetches from the leader and can be elected, but rejects writes.",
    "out of sync": "A follower outside the ISR. Writes do not wait for it until it has caught up.",
    "last leader": `The last known leader of ${name}. Without a controller, no other can be elected.`,
    replica: "Without a controller, it is unknown whether this replica is in sync.",
    offline: `${name} is offline: without a leader, it can be neither written nor read.`,
  };
  const replicaFacts = partition.replicas.map((replica): Fact => {
    const role = knownRoleOf(state, partition, replica);
    const isBehind = role === "follower" && replicaLag(partition, replica) > 0;
    const note = partition.elr.includes(replica.id)
      ? "in the ELR"
      : isBehind
        ? "in sync, behind"
        : role === "follower"
          ? "in sync"
          : role;
    return {
      name: brokerName(replica.id),
      note,
      value: `LEO ${number(replica.leo)}`,
      appearance: isBehind ? "now" : undefined,
    };
  });
  const hasTransactions =
    partition.lso < partition.hw ||
    state.groups.some(({ output, is_transactional }) => is_transactional && output === topic.id);
  return {
    what: own
      ? roles[knownRoleOf(state, partition, own)]
      : partition.leader === null
        ? roles.offline
        : `A partition of ${topic.id}: an ordered, append-only log.`,
    facts: [
      ...replicaFacts,
      { name: "High watermark", value: partition.hw, appearance: "sum" },
      hasTransactions && { name: "Last stable offset (LSO)", value: partition.lso },
      {
        name: hasStaleMetadata(state) ? "Last known ISR" : "ISR",
        note: "brokers",
        value: partition.isr.toSorted((a, b) => a - b).join(", ") || "none",
      },
      own?.flushed !== undefined && { name: "Flushed up to offset", value: own.flushed },
      partition.start > 0 && { name: "Log start offset", value: partition.start },
    ],
    more: `LEO is the log end offset. Consumers read up to the high watermark${hasTransactions ? ", or up to the LSO with read_committed" : ""}.`,
  };
}

function describeTopic({ id, partitions, rf, min_isr, config }: Topic): Description {
  return {
    title: `Topic ${id}`,
    what: `A named stream of records, stored in ${count(partitions.length, "partition")}.`,
    facts: [
      { name: "Records retained", value: partitions.reduce((sum, { records }) => sum + records, 0) },
      { name: "Replication factor", value: rf },
      ...settings(
        { ...config, "min.insync.replicas": String(min_isr) },
        "min.insync.replicas",
        "retention.ms",
        "cleanup.policy",
        "unclean.leader.election.enable",
      ),
    ],
  };
}

function describeBroker(broker: Broker, state: State, t_us: number): Description {
  const problem = brokerProblem(broker, t_us);
  const held = partitionsOf(state).filter(({ partition }) =>
    partition.replicas.some(({ id }) => id === broker.id),
  ).length;
  const led = ledBy(state, broker.id).length;
  return {
    what: problem
      ? `${capitalize(problem)}. ${broker.is_fenced ? "A fenced broker cannot be elected leader" : "The controller has not fenced it"}.`
      : `A Kafka server. ${held > 0 ? "It stores partition replicas." : "It holds no replica of the topics shown here."}`,
    facts: [
      { name: "Registration", value: broker.is_fenced ? "fenced" : "unfenced" },
      { name: "Leader of", value: count(led, "partition") },
      { name: "Follower of", value: count(held - led, "partition") },
      broker.rack !== null && { name: "Rack", value: broker.rack },
      ...heartbeat(t_us, broker.last_heartbeat_us, broker.session_us),
    ],
  };
}

function describeProducer(producer: Producer): Description {
  const { topic, rate, sent, acked, pid, config, error, batches, epoch, sequences, source, schema, schema_id } =
    producer;
  const fault = faultCaption(producer.faults);
  return {
    title: producerTitle(producer),
    what: source
      ? `A stand-in for a Kafka Connect source. It reads an external table (${source.table}) and writes to ${topic}. After a crash, it resends the rows after its stored source offset.`
      : `A client that writes to ${topic}. ${rate > 0 ? `Its configured rate is ${count(rate, "record")} per second.` : "It sends only on command."}`,
    facts: [
      fault !== null && { name: "Status", value: fault, appearance: "bad" },
      source !== null && { name: "Rows read", value: source.read },
      source !== null && { name: "Stored source offset", value: source.stored },
      { name: "Sent", value: sent },
      { name: "Acknowledged", value: acked },
      schema !== null && {
        name: schema_id === null ? "Schema, no id" : `Schema id ${schema_id}`,
        value: SCHEMA_FIELDS[schema],
      },
    ],
    list: {
      title: "Protocol state and configs",
      rows: [
        pid !== null && { name: "Producer id", value: `${pid}, epoch ${number(epoch)}` },
        pid !== null &&
          sequences.length > 0 && {
            name: "Next sequence",
            value: sequences.map((next, id) => `P${id}:\u00a0${number(next)}`).join(", "),
          },
        { name: "Batches in flight", value: batches.filter(({ to }) => to !== null).length },
        { name: "Max in-flight requests", value: `${config["max.in.flight.requests.per.connection"]} per broker` },
        ...settings(config, "acks", "enable.idempotence", "linger.ms"),
      ],
    },
    error: error ? `Last error: ${error}` : undefined,
    more: source && <StandIn of="Kafka Connect" />,
  };
}

function describeGroup(group: Group, state: State): Description {
  // Collect all entries of the group. In the live cluster, a group has one entry per topic that it consumes.
  const entries = state.groups.filter(({ id }) => id === group.id);
  const lags = entries.flatMap(({ topic, offsets }) =>
    offsets.map((at) => ({
      name: `${entries.length > 1 ? `${topic} ` : ""}P${at.id}`,
      note: assigneesOf(group, at).join(", ") || "unassigned",
      value: at.lag === null ? "unknown" : `lag ${number(at.lag)}`,
    })),
  );
  const total = entries.reduce<number | null>((sum, { lag }) => (sum === null || lag === null ? null : sum + lag), 0);
  return {
    title: groupTitle(group),
    what: group.is_share
      ? "A share group. Its consumers take records from the same partitions, and acknowledge each record separately."
      : (summarizeRole(group) ?? "A consumer group. Each partition is assigned to at most one of its consumers."),
    facts: [
      ...lags,
      { name: "Total lag", value: total ?? "unknown", appearance: "sum" },
      { name: "State", value: group.state },
      group.gen >= 0 && { name: "Generation", value: group.gen },
      group.duplicates > 0 && { name: "Redelivered", value: group.duplicates },
      ...pipelineFacts(group),
    ],
    more: group.role ? (
      <StandIn of={group.role === "sink" ? "Kafka Connect" : "Kafka Streams"} />
    ) : group.is_share ? (
      "Lag is the number of records that no consumer has accepted yet."
    ) : (
      `Lag is the log end offset minus the committed offset.${group.commit === "auto" ? " Auto-commit makes it rise and fall." : ""}`
    ),
  };
}

function describeMember(group: Group, member: Member, t_us: number): Description {
  const offsets = group.offsets.filter(({ id }) => member.assigned.includes(id));
  const condition = memberStatus(member);
  const progress = group.is_share
    ? "It locks one record at a time."
    : "The committed offset is where reading resumes after a restart.";
  return {
    title: `${memberName(member)} of ${group.id}`,
    what:
      condition === "idle"
        ? "An idle consumer. It has no partition, but may get one in a rebalance."
        : `A consumer${condition && ` (${condition})`}. ${progress}`,
    facts: [
      ...offsets.map(({ id, committed, lag }) => ({
        name: `P${id}`,
        note: `${group.is_share ? "start offset" : "committed"} ${number(committed)}`,
        value: `lag ${number(lag)}`,
      })),
      ...heartbeat(t_us, member.last_heartbeat_us, group.session_us),
    ],
  };
}

function describeController(state: State): Description {
  const { active, epoch, voters, log } = state.controller;
  const logs = partitionsOf(state);
  return {
    what: "The active KRaft controller writes the metadata log, tracks broker heartbeats and elects partition leaders. Records do not pass through it.",
    facts: [
      ...voters.map(({ id, faults }) => ({
        name: nameOf(`ctrl:${id}`),
        value: faultCaption(faults) ?? (id === active ? `active, epoch ${epoch}` : "standby"),
      })),
      ...(state.topics.length > 1
        ? [{ name: "Partitions", value: logs.length }]
        : logs.map(({ part, partition }) => ({
            name: partName(part),
            note: `leader: ${brokerName(partition.leader)}`,
            value: `ISR: ${partition.isr.length > 0 ? brokerNames(partition.isr) : "empty"}${partition.elr.length > 0 ? `; ELR: ${brokerNames(partition.elr)}` : ""}`,
          }))),
    ],
    list: {
      title: "Metadata log, newest first",
      rows: log
        .slice(-METADATA_SHOWN)
        .reverse()
        .map(({ offset, name, about }) => ({
          name: (
            <code>
              {offset} {wrappable(name)}
            </code>
          ),
          value: about ? nameOf(about).replace(" ", "\u00a0") : "",
        })),
    },
  };
}

function describeCoordinator({ groups }: State): Description {
  return {
    title: "Group coordinator",
    what: "Tracks the heartbeats of a group’s members, runs its rebalances and stores its committed offsets.",
    facts: [...new Map(groups.map((group) => [group.id, group])).values()].map(
      ({ id, offsets_partition, coordinator }) => ({
        name: id,
        note: `partition ${offsets_partition}`,
        value: brokerName(coordinator),
      }),
    ),
    more: "A group’s coordinator is the broker that leads the group’s partition of __consumer_offsets.",
  };
}
