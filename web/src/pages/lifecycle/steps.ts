import type { Command, Details, Event, EventOf, Filter, Spec } from "../../contract";
import { stepLink, SCENARIO_STEPS } from "../../guide/scenario-steps";
import { count, duration, number, type NarrationText, SECOND } from "../../text/format";
import { partitionOf, partName } from "../../text/names";
import type { View } from "../../simulation/view";

export const KEY = "order-1003";
/** The partition that `KEY` hashes to. */
const PARTITION = 1;
const EARLIER_RECORDS = 24;
export const REC = EARLIER_RECORDS + 1;
export const SENT_US = 2 * SECOND;

export const SPEC: Spec = {
  v: 1,
  name: "One record",
  // The produce response races the consumer's fetch. With this seed, they arrive in the order of `STEPS`.
  seed: 1,
  cluster: { brokers: 3 },
  topics: [{ id: "orders", partitions: 3, rf: 3, config: { "min.insync.replicas": "2" } }],
  producers: [
    {
      id: "Orders",
      topic: "orders",
      note: "acks=all, idempotent",
      keys: { dist: "counter", prefix: "order-", from: 1003 - EARLIER_RECORDS },
    },
  ],
  groups: [{ id: "billing", topic: "orders", members: 3, commit: "sync", process_us: 20_000 }],
  script: [
    { at_us: SECOND / 10, cmd: { type: "send", prod: "Orders", count: EARLIER_RECORDS } },
    { at_us: SENT_US, cmd: { type: "send", prod: "Orders", key: KEY, value: '{"item":"tea","cents":450}' } },
  ],
};

export interface Step<K extends keyof Details = keyof Details> {
  /** The label on the timeline. */
  name: string;
  title: string;
  /** The event that completes the step. */
  kind: K;
  text(d: EventOf<K>["d"], view: View): NarrationText;
  setting: [name: string, meaning: string];
  /** The related metric, with Kafka's name. */
  metric: [name: string, meaning: string];
  failure: string;
  /** A fault to inject at this step, or a link to a page that demonstrates the failure. */
  demo?: { label: string; cmd: Command } | { label: string; href: string };
}

const step = <K extends keyof Details>(step: Step<K>) => step as unknown as Step;
const crash = (label: string, target: string) => ({ label, cmd: { type: "fault", fault: "crash", target } as const });
const stopLeader = crash("Stop the leader now", `leader:orders/${PARTITION}`);

export const STEPS = [
  step({
    name: "Send",
    title: "producer.send()",
    kind: "producer.send",
    text: () => [
      `The program hands ${KEY} to its producer.`,
      "send() returns at once, and nothing has left the machine.",
    ],
    setting: ["max.block.ms", "How long send() may wait for the topic’s metadata, or for memory."],
    metric: ["buffer-available-bytes", "At 0, send() blocks."],
    failure: "Most errors come later, in the callback. A program that ignores it loses records without knowing.",
    demo: { label: "Watch a write being rejected", href: stepLink(SCENARIO_STEPS.writeRejected) },
  }),
  step({
    name: "Serialize",
    title: "Serialize",
    kind: "producer.serialized",
    text: (d) => [
      `The key becomes ${number(d.key_bytes)} bytes, the value ${d.value_bytes}.`,
      "Brokers store bytes, and never ask what they mean.",
    ],
    setting: [
      "value.serializer",
      "Turns your object into bytes. With a schema registry, it puts the schema’s id in front.",
    ],
    metric: ["record-size-max", "The largest record lately."],
    failure: "The serializer throws, or the record exceeds max.request.size. No retry can help.",
  }),
  step({
    name: "Partition",
    title: "Choose the partition",
    kind: "producer.partitioned",
    text: (d) => [
      `Its key belongs to ${partName(d.part)}.`,
      `The hash is ${number(d.masked)}, and ${number(d.masked)} % ${d.n} = ${partitionOf(d.part)}.`,
    ],
    setting: ["partitioner.class", "Unset, Java hashes the key with murmur2. Other clients may use another hash."],
    metric: ["LogEndOffset", "Compare how fast it grows in each partition."],
    failure: "One busy key overloads its partition. Adding partitions sends keys elsewhere.",
    demo: { label: "Watch a hot partition", href: stepLink(SCENARIO_STEPS.hotKey) },
  }),
  step({
    name: "Batch",
    title: "Wait in a batch",
    kind: "producer.batched",
    text: (d) => [
      `It waits in ${partName(d.part)}’s batch, now ${d.bytes} bytes.`,
      "The batch leaves when it is full, or has lingered long enough.",
    ],
    setting: ["linger.ms=5", "How long a batch waits for more records, unless it reaches batch.size first."],
    metric: ["record-queue-time-avg", "How long batches wait."],
    failure:
      "The batch is only in memory, and dies with the program. If the leader dies instead, the producer retries.",
    demo: stopLeader,
  }),
  step({
    name: "Request",
    title: "Send to the leader",
    kind: "producer.request",
    text: (d) => [
      d.attempt > 1 ? `The batch is sent again, now to Broker ${d.to}.` : `The batch is in flight to Broker ${d.to}.`,
      `It carries producer id ${d.pid} and sequence ${d.base_seq}, so a retry is recognised.`,
    ],
    setting: ["enable.idempotence=true", "The leader stores a batch once, however often it is sent."],
    metric: ["record-retry-rate", "Above 0, requests are failing."],
    failure: "No response arrives. The producer waits for request.timeout.ms, refreshes metadata, and sends again.",
    demo: stopLeader,
  }),
  step({
    name: "Append",
    title: "The leader appends",
    kind: "log.appended",
    text: (d) => [
      `Broker ${d.broker} stores it at offset ${d.base}.`,
      "Only the leader has it, and no consumer may read it yet.",
    ],
    setting: ["min.insync.replicas=2", "With fewer in-sync replicas, the leader rejects the batch."],
    metric: ["MessagesInPerSec", "Records that a broker appends as a leader."],
    failure: "The leader dies before it responds. With acks=all nothing was acknowledged, so the producer retries.",
    demo: stopLeader,
  }),
  step({
    name: "Replicate",
    title: "Followers replicate",
    kind: "producer.acked",
    text: (d) => [
      "Every in-sync follower has fetched it.",
      `The high watermark moved, and Orders received the ack after ${duration(d.latency_us)}.`,
    ],
    setting: ["acks=all", "The response waits for the high watermark. With acks=1 it is sent after the append."],
    metric: ["UnderReplicatedPartitions", "Above 0, a follower is out of sync."],
    failure: "A slow follower delays every ack. From here on, the record survives a crash of the leader or consumer.",
    demo: crash("Stop its consumer now", `owner:billing/${PARTITION}`),
  }),
  step({
    name: "Poll",
    title: "consumer.poll()",
    kind: "consumer.processed",
    text: (d, { state }) => [
      `${d.member} got it from poll(), and has processed it.`,
      `Nothing is committed yet, so billing is still ${count(state.groups[0]?.lag ?? 0, "record")} behind.`,
    ],
    setting: ["max.poll.interval.ms", "How long the work between two polls may take."],
    metric: ["time-between-poll-max", "Keep it well below that limit."],
    failure: "The work hangs. The consumer leaves its group, and another one gets the same record.",
    demo: { label: "Watch a stuck consumer", href: stepLink(SCENARIO_STEPS.stuck) },
  }),
  step({
    name: "Commit",
    title: "commitSync()",
    kind: "commit.stored",
    text: (d, { state }) => [
      `commitSync() stores ${d.offset}, the next offset to read.`,
      `The lag is ${state.groups[0]?.lag}. The record stays in the log for other readers.`,
    ],
    setting: ["enable.auto.commit=false", "The program commits after its work, into __consumer_offsets."],
    metric: ["commit-latency-avg", "How long the coordinator takes to store and replicate a commit."],
    failure: "The consumer dies between work and commit. Its successor processes the record again.",
    demo: { label: "Watch records being read twice", href: stepLink(SCENARIO_STEPS.readTwice) },
  }),
] as const;

export const filterOf = ({ kind }: Step): Filter => ({ kinds: [kind], rec: REC });

/** Returns the event that completed each step, if any. After a retry, returns the event of the last attempt. */
export const eventsOf = ({ tracked }: View): (Event | undefined)[] =>
  STEPS.map(({ kind }) => tracked.findLast((event) => event.kind === kind));

export const isOver = (view: View) => eventsOf(view).every(Boolean);

/** Returns the index of the most recently completed step. A retry goes back to the request step. */
export function currentStep(view: View): number {
  // Once all steps are complete, stay on the last one. The latest event may belong to an earlier step: after a retry,
  // the produce response can arrive after the consumer's commit.
  if (isOver(view)) return STEPS.length - 1;
  return (
    view.tracked.map((event) => STEPS.findIndex(({ kind }) => kind === event.kind)).findLast((index) => index >= 0) ?? 0
  );
}
