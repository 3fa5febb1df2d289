import type { Id, Live, Partition, State, Topic } from "../../contract";
import { capital, count, list, type Say, spelled } from "../../words/format";

export interface Verdict {
  say: Say;
  /** The subject of the sentence. */
  ink?: Id;
  isHealthy?: boolean;
}

/** From the worst down. A partition has the first that fits. */
const AILMENTS = [
  {
    word: "offline",
    metric: "OfflinePartitionsCount",
    means: "Nobody can read or write there.",
    fits: ({ leader }: Partition) => leader === null,
  },
  {
    word: "below min.insync.replicas",
    metric: "UnderMinIsrPartitionCount",
    means: "Writes with acks=all are refused.",
    fits: ({ isr }: Partition, topic: Topic) => isr.length < Math.min(topic.min_isr, topic.rf),
  },
  {
    word: "under-replicated",
    metric: "UnderReplicatedPartitions",
    means: "Reads and writes go on.",
    fits: ({ isr, replicas }: Partition) => isr.length < replicas.length,
  },
];

/** The partitions that are not well, the worst first. */
export function ailing({ topics }: State) {
  const found = topics.flatMap((topic) =>
    topic.partitions.flatMap((partition) => {
      const ailment = AILMENTS.find(({ fits }) => fits(partition, topic));
      return ailment ? [{ id: `part:${topic.id}/${partition.id}`, topic, partition, ailment }] : [];
    }),
  );
  return found.sort((a, b) => AILMENTS.indexOf(a.ailment) - AILMENTS.indexOf(b.ailment));
}

/** The worst thing that is true of the cluster, and what it means for clients. */
export function judge({ state, omitted }: Live): Verdict {
  if (state.controller.active === null)
    return { say: ["This node hears no controller.", "No leader can be replaced, and this picture may be old."] };
  const down = state.brokers.filter(({ is_fenced }) => is_fenced).map(({ id }) => String(id));
  const who =
    down.length === 1
      ? `Broker ${down[0]} is down.`
      : down.length <= 3
        ? `Brokers ${list(down)} are down.`
        : `${down.length} brokers are down.`;
  const harm = aboutPartitions(state, omitted.partitions === 0);
  if (down.length > 0) return { say: [who, harm?.join(" ") ?? "No partition is affected."] };
  if (harm) return { say: harm };
  const silent = state.brokers.find(({ is_running }) => !is_running);
  if (silent)
    return {
      say: [`Broker ${silent.id} does not answer this node.`, "The controller still counts on it, so its partitions may be waiting."],
    };
  if (state.topics.length === 0) {
    const brokers = state.brokers.length === 1 ? "one broker waits" : `${spelled(state.brokers.length)} brokers wait`;
    return { say: ["Your cluster is running.", `${capital(brokers)} for a first record.`], isHealthy: true };
  }
  const { text, ink } = aboutGroups(state);
  return { say: ["Your cluster is healthy.", text], ink, isHealthy: true };
}

function aboutPartitions(state: State, isWhole: boolean): Say | null {
  const partitions = ailing(state);
  for (const ailment of AILMENTS) {
    const { word, metric, means } = ailment;
    const shown = partitions.filter((each) => each.ailment === ailment).length;
    // The metrics also count internal topics, and those that the state leaves out.
    const all = state.metrics.find(({ id }) => id === metric)?.value ?? 0;
    const many = (isWhole && shown) || all;
    const kind = isWhole && shown === 0 ? "internal partition" : "partition";
    if (many > 0) return [`${count(many, `${kind} is`, `${kind}s are`)} ${word}.`, means];
  }
  return null;
}

function aboutGroups({ groups }: State): { text: string; ink?: Id } {
  const unknown = groups.find(({ state }) => state === "Unknown");
  if (unknown) return { text: `The lag of ${unknown.id} is unknown: its coordinator does not respond.`, ink: `group:${unknown.id}` };
  const behind = groups.flatMap(({ id, topic, lag }) => (lag ? [{ id, topic, lag }] : [])).sort((a, b) => b.lag - a.lag);
  const worst = behind[0];
  const unmeasured = groups.find(({ lag }) => lag === null);
  if (!worst && unmeasured)
    return { text: `The lag of ${unmeasured.id} on ${unmeasured.topic} is unknown.`, ink: `group:${unmeasured.id}` };
  if (!worst) return { text: groups.length > 0 ? "No group’s commits are behind." : "No consumer group reads from it yet." };
  const who = behind.length === 1 && !unmeasured ? `Only ${worst.id} is behind` : `Furthest behind is ${worst.id}`;
  return { text: `${who}, by ${count(worst.lag, "record")} on ${worst.topic}.`, ink: `group:${worst.id}` };
}
