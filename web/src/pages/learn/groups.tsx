import { Members } from "../../guide/drawings";
import { FigureWithSetting } from "../../guide/figure";
import { type NarrationStep, members, type Script, stableWith, ordersSpec } from "../../guide/script";
import { CommonBelief, Definition, Definitions, InOttla, Watch } from "../../guide/prose";

const grow = (count: number, text: NarrationStep["text"]): NarrationStep => ({
  do: [members(count)],
  until: stableWith(count),
  highlight: `cons:billing/C${count}`,
  text,
});

const script = (strategy: string): Script => ({
  spec: ordersSpec({
    partitions: 3,
    rf: 1,
    rate: 2,
    group: { members: 1, config: { "partition.assignment.strategy": strategy, "heartbeat.interval.ms": "1000" } },
  }),
  narrationSteps: [
    {
      until: 2_000_000,
      highlight: "cons:billing/C1",
      text: "C1 is the only consumer in the group, so it is assigned all three partitions.",
    },
    grow(
      2,
      ({ billing }) => `C2 joins and is assigned P${billing?.members[1]?.assigned.join(" and P")}. C1 keeps the rest.`,
    ),
    grow(3, "Three consumers own one partition each. This is the group’s maximum parallelism."),
    {
      ...grow(
        4,
        "With four consumers and three partitions, one consumer is idle. It can take over if another one fails.",
      ),
      prediction: {
        question: "The group grows to four consumers. How many of them read?",
        choices: ["1", "3", "4"],
        answer: ({ group }) => `${group("billing").members.length - group("billing").idle}`,
      },
    },
  ],
});

export function Groups() {
  return (
    <>
      <p>
        Consumers form a <i>consumer group</i> by using the same <code>group.id</code>. Add and remove some with + and −
        in the figure, and try to break these three rules:
      </p>
      <ul>
        <li>
          Each partition is assigned to exactly one consumer in the group, which preserves the order of the partition’s
          records.
        </li>
        <li>If there are fewer consumers than partitions, some consumers own several partitions.</li>
        <li>
          If there are more consumers than partitions, the extra consumers are idle. The number of partitions is the
          group’s maximum parallelism.
        </li>
      </ul>
      <FigureWithSetting
        name="A consumer group divides three partitions"
        claims={["one partition, one consumer"]}
        script={script}
        drawing={Members}
        controls={null}
        setting="Assignment strategy"
        values={["range", "roundrobin"]}
        rule={(choice) => (
          <>
            The assignment strategy is {choice}. <code>partition.assignment.strategy</code>
          </>
        )}
      />
      <p>
        An <i>assignment strategy</i>, or assignor, determines which consumer owns which partitions.
      </p>
      <Definitions>
        <Definition term="Range">Assigns a contiguous block of partitions to each consumer.</Definition>
        <Definition term="Round-robin">Assigns the partitions one by one to each consumer in turn.</Definition>
        <Definition term="Sticky">Balances the partitions while moving as few as possible.</Definition>
      </Definitions>
      <Watch at="idleConsumer">Watch extra consumers stay idle</Watch>
      <h2>Multiple groups</h2>
      <CommonBelief>
        that consumers can never share a partition. That rule applies to consumer groups. In a share group (KIP-932),
        several consumers read one partition, without an ordering guarantee.
      </CommonBelief>
      <p>
        Different groups are independent. A billing group and a shipping group each receive every record of the topic,
        and each maintains its own offsets. Kafka therefore acts as a queue within a group, and as a publish-subscribe
        (pub/sub) system across groups.
      </p>
      <InOttla>
        To try a share group, run <code>ottla consume TOPIC --share-group NAME</code> in two terminals. By default,
        Apache Kafka drops a record after five failed deliveries. Ottla waits longer after each, and then moves the
        record to a dead letter topic.
      </InOttla>
      <Watch at="twoGroups">Watch two groups read the same records</Watch>
    </>
  );
}
