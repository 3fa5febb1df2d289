import { Members } from "../../guide/drawings";
import { Figure } from "../../guide/figure";
import { fault, type Script, stableWith, ordersSpec } from "../../guide/script";
import { CommonBelief, Definition, Definitions, Watch } from "../../guide/prose";

const script: Script = {
  spec: ordersSpec({ partitions: 3, rf: 1, rate: 3, group: { members: 3 } }),
  narrationSteps: [
    {
      until: 3_000_000,
      text: "Each ring shows the time left in a consumer’s session. Heartbeats to the coordinator refill the ring.",
    },
    {
      do: [fault("crash", "cons:billing/C3")],
      until: 100_000,
      text: "C3 crashes. The coordinator has not detected the failure yet, so P2 stays assigned to C3.",
    },
    {
      until: { kinds: ["member.expired"] },
      text: ({ billing }) =>
        `C3’s session expires, and the coordinator removes C3 from the group. The lag has grown to ${billing?.lag}.`,
    },
    {
      until: { kinds: ["consumer.revoked"] },
      prediction: {
        question: "C3 crashes. Which partitions are revoked in the rebalance?",
        choices: ["only C3’s", "all of them"],
        answer: "all of them",
      },
      text: ({ last }) =>
        `${last("consumer.revoked").d.member} learns of the rebalance from a heartbeat response and revokes its partition. Every member must do so.`,
    },
    {
      until: stableWith(2),
      highlight: "part:orders/2",
      text: ({ billing }) =>
        `The rebalance is complete. ${billing?.offsets[2]?.owner} now owns P2, and has resumed at the last offset that C3 committed.`,
    },
  ],
};

export function Rebalancing() {
  return (
    <>
      <p>
        Each consumer sends a <i>heartbeat</i> to the group coordinator every few seconds. If the heartbeats stop for
        longer than the <i>session timeout</i>, the coordinator considers the consumer dead and removes it from the
        group. <code>session.timeout.ms</code> is 45 seconds by default, and 10 seconds in the explorer.
      </p>
      <p>
        The coordinator then triggers a <i>rebalance</i>, which redistributes the group’s partitions among the remaining
        members. A rebalance also occurs when a consumer joins or leaves, and when partitions are added to the topic. In
        the figure, compare switching a consumer off with removing it, which lets it say goodbye.
      </p>
      <Figure
        name="A consumer crashes and its group rebalances"
        claims={["one partition, one consumer"]}
        script={script}
        drawing={Members}
        controls={null}
      />
      <Watch at="takeOver">Watch a crashed consumer’s partition being reassigned</Watch>
      <h2>Rebalance protocols</h2>
      <Definitions>
        <Definition term="Eager">
          Every consumer revokes all its partitions and stops processing until the whole group has rejoined, so frequent
          rebalances reduce throughput. This is the classic protocol’s default, and the figure shows it.
        </Definition>
        <Definition term="Cooperative">
          With the <code>cooperative-sticky</code> assignor, consumers revoke only the partitions that move.
        </Definition>
        <Definition term="Consumer protocol (KIP-848)">
          With <code>group.protocol=consumer</code>, available since Kafka 4.0, the coordinator computes the assignment
          and updates each member separately. There is no group-wide pause.
        </Definition>
      </Definitions>
      <Watch at="storm">Watch frequent rebalances increase the lag</Watch>
      <h2>Stalled consumers</h2>
      <CommonBelief>
        that heartbeats prove that a consumer is making progress. A background thread sends them, so they prove only
        that its process is running.
      </CommonBelief>
      <p>
        A consumer can hang in application code while its heartbeats continue, so there is a second timeout. If the
        application does not call <code>poll()</code> within <code>max.poll.interval.ms</code> (5 minutes by default),
        the consumer leaves the group, and its partitions are reassigned.
      </p>
      <Watch at="stuck">Watch a stalled consumer lose its partitions</Watch>
    </>
  );
}
