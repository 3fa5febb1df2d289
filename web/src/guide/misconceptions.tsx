import type { ComponentChildren } from "preact";
import { count, duration } from "../text/format";
import { Members, replicasOf } from "./drawings";
import { FigureWithSetting } from "./figure";
import { InOttla, Watch } from "./prose";
import { Racks } from "./racks";
import {
  allAcked,
  type NarrationStep,
  fault,
  heal,
  type Moment,
  type Script,
  send,
  stableWith,
  ordersSpec,
  SHORT_LAG_TIME,
} from "./script";

const drawing = replicasOf(0);

const isrShrinksToLeader: NarrationStep[] = [
  { do: [send(6)], until: allAcked },
  {
    do: [fault("cut", "broker:2", "brokers"), fault("cut", "broker:3", "brokers"), send(1)],
    until: ({ partition }) => partition(0).isr.length === 1,
    text: "A network partition isolates both followers. The ISR shrinks to the leader alone.",
  },
];

const leaderCrashes = [fault("crash", "broker:1"), heal("broker:2"), heal("broker:3")];

function outcome({ partition, state: { ledger } }: Moment): string {
  const { leader } = partition(0);
  if (leader === null)
    return "The partition is offline. Two brokers are running, but neither is eligible to become the leader.";
  return `Broker ${leader} becomes the leader in an unclean election. Acknowledged records lost: ${ledger.lost_acked}.`;
}

const isrOfOne = (minInSync: string): Script => ({
  spec: ordersSpec({
    cluster: SHORT_LAG_TIME,
    topic: { "min.insync.replicas": minInSync, "unclean.leader.election.enable": "true" },
    producer: { "enable.idempotence": "false", retries: "0" },
  }),
  narrationSteps: [
    ...isrShrinksToLeader,
    { until: 10_000_000 },
    {
      do: [send(1)],
      until: { kinds: ["producer.acked", "producer.failed"], rec: 8 },
      highlight: "rec:8",
      prediction: {
        question: "Only the leader is in sync. What happens to a write with acks=all?",
        choices: ["it is acknowledged", "it is rejected", "it waits for the followers"],
        answer: ({ event }) => (event.kind === "producer.failed" ? "it is rejected" : "it is acknowledged"),
      },
      text: ({ event }) =>
        event.kind === "producer.failed"
          ? `The leader rejects the next record with ${event.d.code}, so the application knows that the write failed.`
          : "The leader acknowledges the next record under acks=all, although no other replica has it.",
    },
    {
      do: leaderCrashes,
      until: 100_000,
      text: "The leader crashes and never returns. Unclean elections are enabled so that the partition can recover.",
    },
    { until: 12_000_000, text: outcome },
  ],
});

const nearest = (rack: string): Script => ({
  spec: ordersSpec({
    racks: ["west", "north", "east"],
    cluster: { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" },
    group: { members: 1, config: rack === "not set" ? {} : { "client.rack": rack } },
  }),
  narrationSteps: [
    {
      do: [send(5)],
      until: 3_000_000,
      text: "Each rack has one replica. The leader is in the rack west, and the consumer of billing is in the rack east.",
    },
    {
      do: [send(1)],
      until: { kinds: ["log.appended"] },
      highlight: "rec:6",
      text: "A producer always writes to the leader.",
    },
    {
      until: { kinds: ["consumer.polled"] },
      highlight: "group:billing",
      text: ({ last, partition }) => {
        const { from } = last("consumer.polled").d;
        return from === partition(0).leader
          ? "The consumer fetches from the leader too. The followers serve no clients."
          : `The consumer fetches from Broker ${from}, the follower in its own rack.`;
      },
    },
  ],
});

const unclean = (isEnabled: string): Script => ({
  spec: ordersSpec({ cluster: SHORT_LAG_TIME, topic: { "unclean.leader.election.enable": isEnabled } }),
  narrationSteps: [
    ...isrShrinksToLeader,
    { do: [send(2)], until: allAcked },
    {
      do: leaderCrashes,
      until: 100_000,
      text: "The leader acknowledges more records and then crashes. Both followers are three records behind.",
    },
    { until: 12_000_000, text: outcome },
    {
      do: [heal("broker:1")],
      until: ({ partition }) => partition(0).isr.length === 3,
      text: ({ state: { ledger } }) =>
        ledger.truncated > 0
          ? `Broker 1 restarts and truncates ${count(ledger.truncated, "record")} to match the log of the new leader.`
          : "Broker 1 restarts and becomes the leader again. No record was lost.",
    },
  ],
});

const storm = (strategy: string): Script => ({
  spec: ordersSpec({
    partitions: 4,
    rf: 1,
    rate: 3,
    group: {
      members: 3,
      commit: "auto",
      config: { "auto.commit.interval.ms": "500", "partition.assignment.strategy": strategy },
    },
  }),
  narrationSteps: [
    { until: 2_000_000, text: "Three consumers keep up with four partitions. Then a deployment replaces a consumer." },
    {
      do: [fault("crash", "cons:billing/C3"), { type: "add", what: "member", group: "billing" }],
      until: 3_500_000,
      text: "C3 crashes without leaving the group, and C4 joins. The rebalance waits for every member, including C3.",
    },
    {
      until: 3_000_000,
      text: ({ billing }, before) => {
        const processed = (billing?.processed ?? 0) - (before.billing?.processed ?? 0);
        return processed === 0
          ? `C1 and C2 have revoked their partitions and process nothing. The lag has grown to ${billing?.lag}.`
          : `C1 and C2 keep their partitions, and have processed ${count(processed, "more record")}. The lag grows only until they can commit again.`;
      },
    },
    {
      until: stableWith(3),
      text: ({ billing }) =>
        `The session of C3 expires, and the rebalance completes. Summed over all partitions, consumption paused for ${duration(billing?.rebalance?.paused_us ?? 0)}.`,
    },
  ],
});

function Misconception({ topic, claim, children }: { topic: string; claim: string; children: ComponentChildren }) {
  return (
    <section>
      <h2>{topic}</h2>
      <p>
        <b class="kicker">You may have heard</b> “{claim}”
      </p>
      <h3 class="kicker">What happens</h3>
      {children}
    </section>
  );
}

export function Misconceptions() {
  return (
    <>
      <p>
        Each of the following four claims omits a condition. In each figure, one setting determines the outcome, so try
        both of its values.
      </p>
      <Misconception
        topic="acks=all with an ISR of one"
        claim="acks=all guarantees zero data loss under all conditions."
      >
        <p>
          <code>acks=all</code> waits for all current in-sync replicas (ISR), not for all replicas. If the followers
          fall behind, the ISR shrinks to the leader, and a write succeeds on the leader alone. If that broker then
          fails permanently, acknowledged records are lost.
        </p>
        <p>
          To prevent this, set <code>min.insync.replicas</code> to 2 with a replication factor of 3. The default is 1.
          The leader then rejects <code>acks=all</code> writes while it is the only in-sync replica.
        </p>
        <FigureWithSetting
          name="acks=all with an ISR of one"
          claims={["the high watermark waits for the ISR"]}
          script={isrOfOne}
          drawing={drawing}
          setting="Minimum ISR size"
          values={["1", "2"]}
          rule={(choice) => (
            <>
              A write requires an ISR of at least {choice}. <code>min.insync.replicas</code>
            </>
          )}
        />
        <Watch at="lostWithAcksAll">Watch acks=all lose records</Watch>
      </Misconception>
      <Misconception topic="Fetching from followers" claim="Consumers read directly from followers, for speed.">
        <p>
          By default, clients read from and write to the partition leader only, and followers exist for redundancy. To
          increase read throughput, add partitions and consumers, not replicas.
        </p>
        <p>
          The exception is fetching from the closest replica (KIP-392). If the brokers set <code>broker.rack</code> and{" "}
          <code>replica.selector.class</code>, a consumer that sets <code>client.rack</code> fetches from a replica in
          its own rack. This reduces traffic between availability zones, but records arrive slightly later.
        </p>
        <FigureWithSetting
          name="Fetching from followers"
          claims={["a consumer fetches from the leader or its own rack"]}
          script={nearest}
          drawing={Racks}
          setting="The consumer’s rack"
          values={["not set", "east"]}
          rule={(choice) => (
            <>
              The consumer’s rack is {choice}. <code>client.rack</code>
            </>
          )}
        />
        <Watch at="nearestReplica">Watch a consumer fetch from the closest replica</Watch>
      </Misconception>
      <Misconception
        topic="Unclean leader election"
        claim="A partition is available as long as one replica is running."
      >
        <p>
          Only a replica that is known to have every committed record can become the leader: a member of the ISR, or an
          eligible leader replica (ELR, KIP-966). If none is running, Kafka chooses consistency, and the partition goes
          offline. The rest of the cluster keeps working.
        </p>
        <p>
          With <code>unclean.leader.election.enable=true</code>, the controller elects an out-of-sync follower instead.
          The partition is available again, but every record that this follower lacks is lost, even if it was
          acknowledged. The old leader truncates those records when it returns.
        </p>
        <FigureWithSetting
          name="Unclean leader election"
          claims={["only an unclean election loses acknowledged records", "the high watermark waits for the ISR"]}
          script={unclean}
          drawing={drawing}
          setting="Unclean leader election"
          values={["false", "true"]}
          rule={(choice) => (
            <>
              Allow an out-of-sync leader: {choice}. <code>unclean.leader.election.enable</code>
            </>
          )}
        />
        <InOttla>
          After an unclean shutdown of all in-sync replicas, the controller compares their logs and elects the most
          complete one. Apache Kafka elects the last known leader.
        </InOttla>
        <Watch at="uncleanElection">Watch an unclean leader election</Watch>
      </Misconception>
      <Misconception topic="Consumer rebalancing storm" claim="Consumers can join and leave a group at no cost.">
        <p>
          Whenever a consumer joins or leaves, the group recalculates its partition assignment. An eager rebalance
          pauses every consumer while producers keep writing. A rolling restart of 20 consumers can cause 40 rebalances
          in a row, and lag rises steeply.
        </p>
        <p>
          Cooperative rebalancing and the consumer protocol (KIP-848) pause only the partitions that move. With static
          membership (<code>group.instance.id</code>), a restart within the session timeout causes no rebalance at all.
        </p>
        <FigureWithSetting
          name="The cost of a rebalance"
          claims={["one partition, one consumer"]}
          script={storm}
          drawing={Members}
          controls={null}
          setting="Assignment strategy"
          values={["range", "cooperative-sticky"]}
          rule={(choice) => (
            <>
              The assignment strategy is {choice}. <code>partition.assignment.strategy</code>
            </>
          )}
        />
        <Watch at="storm">Watch a rebalancing storm</Watch>
      </Misconception>
    </>
  );
}
