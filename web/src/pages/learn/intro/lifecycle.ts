// The introduction's last figure: one record's lifecycle in a whole cluster, and then a failover.

import { fault, heal, newestRecord, ordersSpec, type Script, send, sendKey, set } from "../../../guide/script";
import { SECOND } from "../../../text/format";

const part = "orders/1";
const next = (kind: string) => ({ kinds: [kind], d: { part } });

export const LIFECYCLE: Script = {
  spec: ordersSpec({
    partitions: 3,
    keys: { dist: "uniform", prefix: "shopper-", n: 26 },
    topic: { "min.insync.replicas": "2" },
    group: { members: 3, process_us: 200_000 },
  }),
  keepsRunning: true,
  narrationSteps: [
    { do: [send(12)], until: 3 * SECOND },
    {
      do: [sendKey("shopper-1")],
      until: next("producer.request"),
      highlight: newestRecord,
      text: "The producer hashes the key of a new order, gets P1, and sends the record to that partition’s leader.",
    },
    {
      until: next("log.appended"),
      highlight: newestRecord,
      text: ({ last }) =>
        `The leader, Broker 2, appends it at offset ${last("log.appended").d.base}. Consumers cannot read it yet.`,
    },
    { until: next("log.copied") },
    { until: next("log.copied"), highlight: newestRecord, text: "Both followers fetch the record from the leader." },
    {
      until: next("producer.acked"),
      highlight: newestRecord,
      text: "The whole ISR has the record, so the high watermark passes it, and the producer receives its ack.",
    },
    { until: 100_000 },
    {
      highlight: "cons:billing/C2",
      text: ({ billing }) => `C2 has fetched the record and is processing it. The group’s lag is ${billing?.lag}.`,
    },
    {
      until: next("commit.stored"),
      highlight: "coordinator:billing",
      text: ({ billing }) =>
        `C2 commits, and the group coordinator stores the offset in __consumer_offsets. The lag is ${billing?.lag}.`,
    },
    {
      do: [fault("crash", "broker:2")],
      until: SECOND,
      highlight: "broker:2",
      text: "Broker 2 crashes, and its heartbeats stop. P0 and P2 lose a follower, and P1 loses its leader.",
    },
    { until: next("leader.elected") },
    {
      until: 100_000,
      highlight: ({ partition }) => `rep:${part}@${partition(1).leader}`,
      prediction: {
        question: "Broker 2, which leads P1, will crash. When can P1 take records again?",
        choices: ["at once", "after a few seconds", "when Broker 2 returns"],
        answer: "after a few seconds",
      },
      text: ({ partition }) => `Its ring runs empty. The controller elects Broker ${partition(1).leader} from the ISR.`,
    },
    {
      do: [heal("broker:2"), set("prod:checkout", "rate", 2)],
      until: ({ state }) => state.topics[0]?.partitions.every(({ isr }) => isr.length === 3) ?? false,
      highlight: "broker:2",
      text: "Broker 2 restarts, catches up and rejoins every ISR. Now the cluster is yours to break.",
    },
  ],
};
