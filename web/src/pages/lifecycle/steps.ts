import type { Command, Details, Event, EventOf, Filter, Spec } from "../../contract";
import { stepLink, SCENARIO_STEPS } from "../../guide/scenario-steps";
import { count, duration, number, type NarrationText, SECOND } from "../../text/format";
import { brokerNames, partitionOf, partName } from "../../text/names";
import type { View } from "../../simulation/view";

export const KEY = "order-1014";
/** The partition that `KEY` hashes to. The two preceding records go there too, so all three share a batch. */
export const PARTITION = 1;
const SAME_BATCH = 2;
const EARLIER_RECORDS = 24;
export const REC = EARLIER_RECORDS + SAME_BATCH + 1;
export const SENT_US = 2 * SECOND;

export const SPEC: Spec = {
  v: 1,
  name: "One record",
  seed: 1,
  cluster: { brokers: 3 },
  registry: {},
  topics: [{ id: "orders", partitions: 3, rf: 3, config: { "min.insync.replicas": "2" } }],
  producers: [
    {
      id: "Orders",
      topic: "orders",
      note: "acks=all, idempotent",
      schema: "base",
      keys: { dist: "counter", prefix: "order-", from: 1014 - SAME_BATCH - EARLIER_RECORDS },
      config: { "linger.ms": "5" },
    },
  ],
  // `process_us` is long enough for the producer's ack to arrive before processing ends, matching the order of `STEPS`.
  groups: [{ id: "billing", topic: "orders", members: 3, commit: "sync", process_us: 10_000, schema: "base" }],
  script: [
    { at_us: SECOND / 10, cmd: { type: "send", prod: "Orders", count: EARLIER_RECORDS } },
    { at_us: SENT_US - 2000, cmd: { type: "send", prod: "Orders", count: SAME_BATCH } },
    { at_us: SENT_US, cmd: { type: "send", prod: "Orders", key: KEY, value: '{"id":"1014","amount":450}' } },
  ],
};

export const batchOf = ({ state }: View) => state.producers[0]?.batches.find(({ recs }) => recs.includes(REC));
export const offsetsOf = ({ state }: View) => state.groups[0]?.offsets[PARTITION];

/** Returns the brokers that have the record in their log. */
function holdersOf({ state }: View): number[] {
  const replicas = state.topics[0]?.partitions[PARTITION]?.replicas ?? [];
  return replicas.filter(({ tail }) => tail.some(({ rec }) => rec === REC)).map(({ id }) => id);
}

export interface Step<K extends keyof Details = keyof Details> {
  /** The label on the timeline. */
  name: string;
  title: string;
  /** The event that completes the step. */
  kind: K;
  text(event: EventOf<K>, view: View): NarrationText;
  setting: [name: string, meaning: string];
  /** The related metric, with Kafka's name. */
  metric: [name: string, meaning: string];
  failure: string;
  /** A fault to inject at this step, or a link to a page that demonstrates the failure. */
  demo?: { label: string; cmd: Command } | { label: string; href: string };
}

const step = <K extends keyof Details>(step: Step<K>) => step as unknown as Step;
const crash = (label: string, target: string) => ({ label, cmd: { type: "fault", fault: "crash", target } as const });
const crashLeader = crash("Crash the leader now", `leader:orders/${PARTITION}`);

export const STEPS = [
  step({
    name: "Send",
    title: "producer.send()",
    kind: "producer.send",
    text: () => [
      `The application passes the record ${KEY} to producer.send().`,
      "The call is asynchronous: it returns before any broker has the record.",
    ],
    setting: ["max.block.ms", "How long send() may wait for the topic’s metadata, or for buffer memory."],
    metric: ["buffer-available-bytes", "At 0, send() blocks."],
    failure: "Most errors are reported later, in the callback. Ignoring the callback can lose records silently.",
    demo: { label: "Watch a write being rejected", href: stepLink(SCENARIO_STEPS.writeRejected) },
  }),
  step({
    name: "Serialize",
    title: "Serializer",
    kind: "producer.serialized",
    text: ({ d }) => [
      `The serializer turns the key into ${number(d.key_bytes)} bytes and the value into ${d.value_bytes}.`,
      `The value starts with schema id ${number(d.schema_id)}, from the Schema Registry.`,
    ],
    setting: [
      "value.serializer",
      "Validates and encodes the value. It requests the schema id once, and caches it. The Schema Registry is a separate service for Kafka, and built into Ottla’s brokers.",
    ],
    metric: ["record-size-max", "The size of the largest recent record."],
    failure: "The value does not match the schema, or the registry rejects the schema. send() then fails.",
  }),
  step({
    name: "Partition",
    title: "Partitioner",
    kind: "producer.partitioned",
    text: ({ d }) => [
      `The partitioner hashes the key and chooses partition ${partName(d.part)}.`,
      `murmur2(key) % ${d.n} = ${partitionOf(d.part)}, so this key always goes to the same partition.`,
    ],
    setting: [
      "partitioner.class",
      "By default, the Java client hashes the key with murmur2. Other clients may use another hash.",
    ],
    metric: ["LogEndOffset", "Compare its growth rate across partitions."],
    failure: "One frequent key overloads its partition. Adding partitions changes where keys go.",
    demo: { label: "Watch a hot partition", href: stepLink(SCENARIO_STEPS.hotKey) },
  }),
  step({
    name: "Batch",
    title: "Accumulator",
    kind: "producer.batched",
    text: ({ d }) => [
      `The accumulator adds the record to the batch for ${partName(d.part)}, now ${count(d.count, "record")}.`,
      "The batch is sent when it reaches batch.size, or after linger.ms.",
    ],
    setting: ["linger.ms=5", "How long a batch waits for more records, unless it reaches batch.size first."],
    metric: ["record-queue-time-avg", "How long batches wait."],
    failure:
      "The batch is only in memory, and is lost if the application crashes. If the leader crashes, the producer retries.",
    demo: crashLeader,
  }),
  step({
    name: "Request",
    title: "Sender",
    kind: "producer.request",
    text: ({ d }) => [
      d.attempt > 1
        ? `The sender retries the batch, now with Broker ${d.to}.`
        : `The sender sends the batch to Broker ${d.to} in a produce request.`,
      `Its producer id and sequence number ${number(d.base_seq)} let the leader detect retries.`,
    ],
    setting: ["enable.idempotence=true", "The leader appends a batch once, however often it is sent."],
    metric: ["record-retry-rate", "Above 0, requests are failing."],
    failure: "No response arrives. The producer waits for request.timeout.ms, refreshes metadata, and sends again.",
    demo: crashLeader,
  }),
  step({
    name: "Append",
    title: "The leader appends",
    kind: "log.appended",
    text: ({ d, recs }, view) => [
      `Broker ${d.broker} appends the batch, and ${KEY} gets offset ${d.base + recs.indexOf(REC)}.`,
      holdersOf(view).length > 1
        ? `The followers fetch the record. It is now on ${brokerNames(holdersOf(view))}.`
        : "It is above the high watermark, so consumers cannot read it yet.",
    ],
    setting: ["min.insync.replicas=2", "With fewer in-sync replicas, the leader rejects the batch."],
    metric: ["MessagesInPerSec", "Records that a broker appends as a leader."],
    failure: "The leader crashes before it responds. With acks=all nothing was acknowledged, so the producer retries.",
    demo: crashLeader,
  }),
  step({
    name: "Replicate",
    title: "Followers replicate",
    kind: "producer.acked",
    text: ({ d, t_us }) => [
      "The whole ISR has fetched the record, so the high watermark passed it.",
      `Producer ${d.prod} received the ack ${duration(t_us - SENT_US)} after send().`,
    ],
    setting: ["acks=all", "The response waits for the high watermark. With acks=1 it is sent after the append."],
    metric: ["UnderReplicatedPartitions", "Above 0, a follower is out of sync."],
    failure: "A slow follower delays every ack. From here on, the record survives a crash of the leader or consumer.",
    demo: crash("Crash the consumer now", `owner:billing/${PARTITION}`),
  }),
  step({
    name: "Poll",
    title: "consumer.poll()",
    kind: "consumer.processed",
    text: ({ d }, view) => [
      `Consumer ${d.member} has polled, deserialized and processed the record.`,
      `Lag counts from the committed offset, so it is still ${number(offsetsOf(view)?.lag)}.`,
    ],
    setting: ["max.poll.interval.ms", "The maximum processing time between two polls."],
    metric: ["time-between-poll-max", "Keep it well below max.poll.interval.ms."],
    failure: "Processing hangs. The consumer leaves its group, and another consumer receives the same record.",
    demo: { label: "Watch a stuck consumer", href: stepLink(SCENARIO_STEPS.stuck) },
  }),
  step({
    name: "Commit",
    title: "commitSync()",
    kind: "commit.stored",
    text: ({ d }, view) => [
      `commitSync() sent ${d.offset}, the next offset to read, to the group coordinator.`,
      `It is stored in __consumer_offsets, and the lag is ${number(offsetsOf(view)?.lag)}.`,
    ],
    setting: [
      "enable.auto.commit=false",
      "The application commits after processing, which gives at-least-once delivery.",
    ],
    metric: ["commit-latency-avg", "How long the coordinator takes to store and replicate a commit."],
    failure:
      "The consumer crashes between processing and committing. The next owner of the partition processes the record again.",
    demo: { label: "Watch a redelivery", href: stepLink(SCENARIO_STEPS.readTwice) },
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
