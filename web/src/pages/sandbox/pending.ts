// Explains why a setting in the sandbox has not had the effect that its value suggests.

import { brokerProblem, isMoving, isUnderMinIsr, partitionsOf, replicaCount } from "../../cluster/entities";
import { partTitle } from "../../cluster/titles";
import type { Broker, Group, Producer, State, Topic } from "../../contract";
import { count, duration, list } from "../../text/format";
import { brokerNames } from "../../text/names";

interface Edited {
  state: State;
  topic?: Topic;
  producer?: Producer;
  group?: Group;
}

const MS = 1000;

/** Returns a sentence for each setting of the cluster, or of the entities being edited, that is not in effect. */
export function pendingSettings({ state, topic, producer, group }: Edited): string[] {
  const sentences = [
    missingController(state),
    blockedMoves(state),
    topic && cappedMinIsr(topic),
    topic && producer && ignoredMinIsr(topic, producer),
    topic && idleRetention(topic),
    group && blockedRebalance(group),
    group && unusedOffsetReset(group),
  ];
  return sentences.flatMap((sentence) => sentence ?? []);
}

function missingController({ controller }: State) {
  if (controller.active === null) return "Changes to topics and brokers need an active controller, and there is none.";
}

/** A move between healthy brokers takes milliseconds, and needs no explanation. */
function blockedMoves(state: State) {
  const isTroubled = (broker: Broker) => brokerProblem(broker) !== null;
  const moves = partitionsOf(state).flatMap(({ part, partition }) => {
    const { replicas, removing, leader } = partition;
    const isNeeded = ({ id }: Broker) =>
      replicas.some((replica) => replica.id === id) && (leader === null || leader === id || !removing.includes(id));
    const awaited = state.brokers.filter((broker) => isTroubled(broker) && isNeeded(broker));
    return isMoving(partition) && awaited.length > 0 ? [{ name: partTitle(state, part), awaited }] : [];
  });
  if (moves.length === 0) return;

  const names = moves.length > 3 ? count(moves.length, "partition") : list(moves.map(({ name }) => name));
  const brokers = brokerNames([...new Set(moves.flatMap(({ awaited }) => awaited.map(({ id }) => id)))]);
  const draining = state.brokers.filter(({ is_draining }) => is_draining).map(({ id }) => id);
  const removal = draining.length > 0 ? ` Only then can ${brokerNames(draining)} leave.` : "";
  return `Moving ${names} has not finished: the new replicas must be in sync, and that needs ${brokers}.${removal}`;
}

function cappedMinIsr({ min_isr, partitions }: Topic) {
  const replicas = Math.min(...partitions.map(replicaCount));
  if (replicas < min_isr)
    return `min.insync.replicas=${min_isr} acts as ${replicas}, because Kafka never requires more replicas than a partition has.`;
}

function ignoredMinIsr(topic: Topic, { id, config }: Producer) {
  if (config.acks !== "all" && topic.partitions.some((partition) => isUnderMinIsr(topic, partition)))
    return `min.insync.replicas does not stop ${id}, because it rejects only writes with acks=all.`;
}

/** Retention never shortens a segment, and a segment that is still being written has a recent record. */
function idleRetention({ config, partitions }: Topic) {
  const [ms = -1, bytes = -1] = ["retention.ms", "retention.bytes"].map((name) => Number(config[name] ?? -1));
  const isShort = bytes > 0 || (ms > 0 && ms < 60 * MS);
  const isOneSegment = partitions.every(({ start, replicas }) => start === 0 && replicas[0]?.segments.length === 1);
  if (isShort && isOneSegment)
    return "Retention has deleted nothing yet: it deletes whole segments, and each log has only one (see segment.ms).";
}

function blockedRebalance({ rebalance, members, session_us }: Group) {
  const silent = members.filter(({ state, assigned }) => state === "dead" && assigned.length > 0);
  if (rebalance?.ended_us === null && silent.length > 0)
    return `The group’s changes wait for ${list(silent.map(({ id }) => id))}, until a session of ${duration(session_us)} has expired.`;
}

function unusedOffsetReset({ id, config, offsets }: Group) {
  if (config["auto.offset.reset"] === "latest" && offsets.every(({ committed }) => committed !== null))
    return `auto.offset.reset=latest has no effect while ${id} has valid committed offsets.`;
}
