import type { BlockingTransaction, Id, Live, Partition, State, Topic } from "../../contract";
import { count, list, type NarrationText } from "../../text/format";

export interface HealthSummary {
  text: NarrationText;
  /** The entity to highlight. */
  highlight?: Id;
  isHealthy?: boolean;
}

/** Partition conditions, most severe first. The first match applies. */
const CONDITIONS = [
  {
    word: "offline",
    metric: "OfflinePartitionsCount",
    impact: "Produce and fetch requests fail.",
    fits: ({ leader }: Partition) => leader === null,
  },
  {
    word: "below min.insync.replicas",
    metric: "UnderMinIsrPartitionCount",
    impact: "Writes with acks=all are rejected.",
    fits: ({ isr }: Partition, topic: Topic) => isr.length < Math.min(topic.min_isr, topic.rf),
  },
  {
    word: "under-replicated",
    metric: "UnderReplicatedPartitions",
    impact: "Reads and writes still succeed.",
    fits: ({ isr, replicas }: Partition) => isr.length < replicas.length,
  },
];

/** Returns the unhealthy partitions, most severe first. */
export function unhealthyPartitions({ topics }: State) {
  const found = topics.flatMap((topic) =>
    topic.partitions.flatMap((partition) => {
      const condition = CONDITIONS.find(({ fits }) => fits(partition, topic));
      return condition ? [{ id: `part:${topic.id}/${partition.id}`, topic, partition, condition }] : [];
    }),
  );
  return found.sort((a, b) => CONDITIONS.indexOf(a.condition) - CONDITIONS.indexOf(b.condition));
}

/** Returns 0 for a healthy topic, and a higher number the worse its worst partition is. */
export const severityOf = (topic: Topic) =>
  CONDITIONS.toReversed().findLastIndex(({ fits }) => topic.partitions.some((it) => fits(it, topic))) + 1;

/** Summarizes the cluster's most severe problem and its impact on clients. */
export function assessHealth({ state, omitted }: Live): HealthSummary {
  if (state.controller.active === null)
    return {
      text: [
        "This node cannot reach an active KRaft controller.",
        "Leader elections may be blocked, and this view may be stale.",
      ],
    };
  const down = state.brokers.filter(({ is_fenced }) => is_fenced).map(({ id }) => String(id));
  const who =
    down.length === 1
      ? `Broker ${down[0]} is down.`
      : down.length <= 3
        ? `Brokers ${list(down)} are down.`
        : `${down.length} brokers are down.`;
  const problem = summarizePartitions(state, omitted.partitions === 0);
  if (down.length > 0) return { text: [who, problem?.join(" ") ?? "No partition is affected."] };
  if (problem) return { text: problem };
  const silent = state.brokers.find(({ is_running }) => !is_running);
  if (silent)
    return {
      text: [
        `Broker ${silent.id} is not responding to this node.`,
        "It is not fenced yet, so requests for its partitions may stall.",
      ],
    };
  if (state.topics.length === 0) {
    const brokers = count(state.brokers.length, "broker");
    return { text: ["Your cluster is running.", `It has ${brokers} and no topics yet.`], isHealthy: true };
  }
  const { text, highlight } = summarizeGroups(state);
  return { text: ["Your cluster is healthy.", text], highlight, isHealthy: true };
}

function summarizePartitions(state: State, isWhole: boolean): NarrationText | null {
  const partitions = unhealthyPartitions(state);
  for (const condition of CONDITIONS) {
    const { word, metric, impact } = condition;
    const shown = partitions.filter((each) => each.condition === condition).length;
    // Use the metric, as the console's overview does. It also counts internal topics and topics omitted from the state.
    const all = Math.max(shown, state.metrics.find(({ id }) => id === metric)?.value ?? 0);
    const kind = isWhole && shown === 0 ? "internal partition" : "partition";
    const internal = isWhole && shown > 0 && all > shown ? `, ${all - shown} of them internal` : "";
    if (all > 0) return [`${count(all, `${kind} is`, `${kind}s are`)} ${word}${internal}.`, impact];
  }
  return null;
}

function summarizeGroups({ groups }: State): { text: string; highlight?: Id } {
  const unknown = groups.find(({ state }) => state === "Unknown");
  if (unknown)
    return {
      text: `The lag of ${unknown.id} is unknown: its group coordinator is not responding.`,
      highlight: `group:${unknown.id}`,
    };
  for (const { id, topic, offsets } of groups) {
    const hanging = offsets.find(({ blocked_by }) => blocked_by?.is_hanging)?.blocked_by;
    if (hanging) return { text: `${describeTransaction(hanging)} blocks ${id} on ${topic}.`, highlight: `group:${id}` };
  }
  const behind = groups
    .flatMap(({ id, topic, lag, offsets }) => (lag ? [{ id, topic, lag, offsets }] : []))
    .sort((a, b) => b.lag - a.lag);
  const worst = behind[0];
  const unmeasured = groups.find(({ lag }) => lag === null);
  if (!worst && unmeasured)
    return {
      text: `The lag of ${unmeasured.id} on ${unmeasured.topic} is unknown.`,
      highlight: `group:${unmeasured.id}`,
    };
  if (!worst) return { text: groups.length > 0 ? "No consumer group has any lag." : "It has no consumer groups yet." };
  const who = behind.length === 1 && !unmeasured ? `Only ${worst.id} has lag` : `Group ${worst.id} has the most lag`;
  const blocking = worst.offsets.find(({ blocked_by }) => blocked_by)?.blocked_by;
  const why = blocking ? ` ${describeTransaction(blocking)} blocks it.` : "";
  return { text: `${who}: ${count(worst.lag, "record")} on ${worst.topic}.${why}`, highlight: `group:${worst.id}` };
}

function describeTransaction({ producer_id, transactional_id, is_hanging }: BlockingTransaction): string {
  return `${is_hanging ? "A hanging" : "An open"} transaction of ${transactional_id ?? `producer ${producer_id}`}`;
}
