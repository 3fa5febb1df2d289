// The walkthrough is a single run, and each component shows a section of it. It follows partition P1, which receives
// 5 + 1 + 3 + 1 + 26 + 2 + 4 = 42 records.

import { failover } from "../../guide/failover";
import {
  allAcked,
  type NarrationStep,
  fault,
  heal,
  members,
  type Moment,
  type Script,
  send,
  sendKey,
  stableWith,
  ordersSpec,
  SHORT_LAG_TIME,
} from "../../guide/script";
import { duration, number, SECOND } from "../../text/format";

export const FOLLOWED = 1;
const part = `orders/${FOLLOWED}`;
const highlight = "rec:13";

const next = (kind: string, d = {}) => ({ kinds: [kind], d: { part, ...d } });
const logEnd = ({ partition }: Moment) => partition(FOLLOWED).leo;
const offsets = ({ billing }: Moment) => billing?.offsets[FOLLOWED];

export const lagFormula = (moment: Moment) =>
  `log end offset ${logEnd(moment)} − committed offset ${number(offsets(moment)?.committed)} = lag ${number(offsets(moment)?.lag)}`;

function throughput(now: Moment, before: Moment): string {
  const processed = (now.billing?.processed ?? 0) - (before.billing?.processed ?? 0);
  return `${Math.round((processed * SECOND) / (now.t_us - before.t_us))} records per second`;
}

export const NARRATION_STEPS = {
  producer: [
    { do: [sendKey("ann", 3), sendKey("cy", 5), sendKey("bob", 4)], until: allAcked },
    {
      do: [sendKey("user-42")],
      until: next("producer.partitioned"),
      highlight,
      text: "The application sends a record with the key “user-42”. The partitioner hashes the key and selects P1.",
    },
    {
      until: next("producer.batched"),
      highlight,
      text: "The accumulator adds the record to the batch for P1, and waits up to linger.ms for more records.",
    },
    {
      until: next("producer.request"),
      highlight,
      text: (now) =>
        `After ${duration(now.last("producer.request").d.age_us)}, the sender sends the batch in a produce request. The log end offset of P1 is still ${logEnd(now)}.`,
    },
  ],
  leader: [
    {
      highlight,
      text: (now) =>
        `The produce request is in flight to Broker ${now.partition(FOLLOWED).leader}, the leader of P1. The log end offset (LEO) is ${logEnd(now)}.`,
    },
    {
      until: next("log.appended"),
      highlight,
      text: (now) =>
        `The leader appends the record at offset ${now.last("log.appended").d.base}, and its log end offset increases to ${logEnd(now)}.`,
    },
  ],
  followers: [
    {
      highlight,
      text: "Only the leader has the new record. It returns the record in response to each follower’s fetch request.",
    },
    {
      until: next("log.copied"),
      highlight,
      text: ({ last }) =>
        `Broker ${last("log.copied").d.broker} appends the record at the same offset, and sends its next fetch request.`,
    },
    {
      until: next("log.copied"),
      highlight,
      text: ({ last }) =>
        `Broker ${last("log.copied").d.broker} does the same. All three replicas now have the same log end offset.`,
    },
    {
      until: next("producer.acked"),
      highlight,
      text: ({ partition }) =>
        `The high watermark advances to ${partition(FOLLOWED).hw}, and the producer receives its ack.`,
    },
  ],
  isr: [
    {
      do: [fault("cut", "broker:3", "brokers"), send(3, FOLLOWED)],
      until: SECOND,
      text: "A network partition isolates Broker 3. It is still in the ISR, so three new records stay above the high watermark.",
    },
    {
      until: next("isr.shrunk"),
      highlight: `rep:${part}@3`,
      text: ({ t_us, last }) =>
        `After ${duration(t_us - last("fault.injected").t_us)}, Broker 3 is removed from the ISR.`,
    },
    {
      until: allAcked,
      text: "Both remaining in-sync replicas have all records, so the leader acknowledges them without Broker 3.",
    },
    {
      do: [heal("broker:3")],
      until: next("isr.expanded"),
      highlight: `rep:${part}@3`,
      text: "The network recovers. Broker 3 catches up and rejoins the ISR.",
    },
  ],
  controller: failover({ partition: FOLLOWED, leader: 2 }),
  group: [
    { do: [send(30, 0), send(26, 1), send(30, 2)], until: allAcked },
    {
      do: [
        {
          type: "add",
          what: "group",
          spec: {
            id: "billing",
            topic: "orders",
            members: 1,
            process_us: SECOND / 4,
            config: { "max.poll.records": "2", "heartbeat.interval.ms": "500" },
          },
        },
      ],
      until: { kinds: ["consumer.polled"] },
      highlight: "cons:billing/C1",
      text: ({ billing }) =>
        `The consumer group billing starts with one consumer and a lag of ${billing?.lag} records.`,
    },
    {
      until: 2 * SECOND,
      highlight: "cons:billing/C1",
      text: (now, before) => `C1 owns all three partitions and processes ${throughput(now, before)}.`,
    },
    { do: [members(2)], until: stableWith(2) },
    {
      until: 2 * SECOND,
      highlight: "cons:billing/C2",
      text: (now, before) => `C2 has joined. Together, the two consumers process ${throughput(now, before)}.`,
    },
    {
      do: [members(3)],
      until: stableWith(3),
      highlight: "cons:billing/C3",
      text: "C3 joins. Each consumer owns one partition and fetches from that partition’s leader.",
    },
    {
      until: 2 * SECOND,
      text: (now, before) => `In parallel, the three consumers process ${throughput(now, before)}.`,
    },
    { until: ({ billing }) => billing?.lag === 0, text: "The group has caught up, and its lag is 0." },
  ],
  offsets: [
    {
      do: [send(2, FOLLOWED)],
      until: next("consumer.polled"),
      text: (now) =>
        `A poll returns two records. The position is ${offsets(now)?.position}; the committed offset stays ${offsets(now)?.committed}.`,
    },
    {
      until: next("commit.requested"),
      text: "The consumer has processed both records, and sends a commit request to the group coordinator.",
    },
    {
      until: next("commit.stored"),
      text: (now) =>
        `The coordinator has appended the commit to __consumer_offsets. The committed offset advances to ${offsets(now)?.committed}.`,
    },
  ],
  lag: [
    {
      do: [send(4, FOLLOWED)],
      until: next("hw.advanced"),
      text: (now) => `Four more records are appended: ${lagFormula(now)}.`,
    },
    {
      until: next("commit.stored"),
      text: (now) => `The consumer processes and commits two of them: ${lagFormula(now)}.`,
    },
    { until: next("commit.stored"), text: (now) => `It processes and commits the last two: ${lagFormula(now)}.` },
  ],
} satisfies Record<string, NarrationStep[]>;

export const SCRIPT: Script = {
  spec: {
    ...ordersSpec({ partitions: 3, cluster: SHORT_LAG_TIME, topic: { "min.insync.replicas": "2" } }),
    name: "Walkthrough",
  },
  narrationSteps: Object.values(NARRATION_STEPS).flat(),
};
