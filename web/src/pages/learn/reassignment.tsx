import type { Command } from "../../contract";
import { CommandButton, SendButton } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { moveTo, Placement } from "../../guide/placement";
import { CommonBelief, InOttla, Link } from "../../guide/prose";
import { allAcked, fault, heal, type NarrationStep, ordersSpec, type Script, send } from "../../guide/script";
import { SECOND } from "../../text/format";

const spec = ordersSpec({ partitions: 3, rf: 2 });
const fill: NarrationStep = { do: [send(3, 0), send(2, 1), send(3, 2)], until: allAcked };
const elect: Command = { type: "elect", target: "topic:orders" };

const move: Script = {
  spec,
  narrationSteps: [
    fill,
    {
      do: [{ type: "add", what: "broker" }],
      until: 3 * SECOND,
      highlight: "broker:4",
      text: "Broker 4 has joined the cluster. No partition lists it, so it stays empty.",
    },
    {
      do: [moveTo(4, 0, [1, 2])],
      until: { kinds: ["reassignment.started"] },
      highlight: "part:orders/0",
      text: "You ask for P0 to be on Brokers 1 and 4. The controller adds Broker 4, and keeps Broker 2 for now.",
    },
    {
      until: { kinds: ["log.copied"], d: { broker: 4 } },
      highlight: "broker:4",
      text: "Broker 4 fetches the log from the leader. Producers and consumers can carry on.",
    },
    {
      until: { kinds: ["reassignment.finished"] },
      highlight: "part:orders/0",
      text: "Broker 4 is in sync, so Broker 2’s replica is removed. Select any + to move a replica yourself.",
    },
  ],
};

const restart: Script = {
  spec,
  narrationSteps: [
    { ...fill, text: "Each broker leads the partition in whose list it comes first." },
    {
      do: [fault("stop", "broker:1")],
      until: ({ state }) => !state.brokers[0]?.is_running,
      highlight: "broker:2",
      text: "Broker 1 shuts down for an upgrade, and Broker 2 takes over P0.",
    },
    {
      do: [heal("broker:1")],
      until: ({ partition }) => partition(0).isr.includes(1) && partition(2).isr.includes(1),
      prediction: {
        question: "Broker 1 restarts and catches up. How many partitions does it lead then?",
        choices: ["0", "1", "2"],
        answer: ({ state }) => `${state.topics[0]?.partitions.filter(({ leader }) => leader === 1).length}`,
      },
      highlight: "broker:1",
      text: "Broker 1 is back and in sync, but it leads nothing. Broker 2 still leads two partitions.",
    },
    {
      do: [elect],
      until: { kinds: ["leader.elected"] },
      highlight: "part:orders/0",
      text: "A preferred leader election returns P0 to Broker 1.",
    },
  ],
};

export function Reassignment() {
  return (
    <>
      <CommonBelief>
        that a cluster balances itself when you add a broker. Only new partitions are placed on it. Tools such as Cruise
        Control can plan the moves for you.
      </CommonBelief>
      <p>
        Your brokers are busy, so you add another one, and it does nothing. Each partition has a fixed list of the
        brokers that hold its replicas, and Kafka never changes that list by itself. Changing it is called a{" "}
        <i>reassignment</i>.
      </p>
      <p>
        How do you move a log while producers are writing to it? With replication. The controller first <i>adds</i> the
        new replica, which fetches the log from the leader like any follower that is behind. Only when the new replica
        has joined the ISR does the controller <i>remove</i> the old one. The same procedure changes a topic’s
        replication factor, or empties a broker that you want to retire.
      </p>
      <Figure
        name="A replica moves to a new broker"
        claims={["a move adds a replica before it removes one", "a crash keeps the log"]}
        script={move}
        drawing={Placement}
      />
      <p>
        A real partition can hold hundreds of gigabytes, and copying them competes with your clients for the network and
        the disks. Set a <i>throttle</i>, a limit in bytes per second. It must be higher than the rate at which the
        partition is written, or the new replica never catches up.
      </p>
      <h2>Preferred leaders</h2>
      <p>
        The order of the list matters too. Its first broker is the <i>preferred leader</i>. When Kafka creates a topic,
        it spreads the first places evenly, because leaders do more work than followers.
      </p>
      <p>
        A restart undoes that balance. The broker’s partitions get other leaders, and it returns as a follower of all of
        them. A <i>preferred leader election</i> gives them back once the broker is in the ISR again. It copies no data.
        The controller holds one every five minutes by default (<code>auto.leader.rebalance.enable</code>), and you can
        request one at any time.
      </p>
      <Figure
        name="Leadership returns to the preferred leader"
        claims={["a move adds a replica before it removes one", "a crash keeps the log"]}
        script={restart}
        drawing={Placement}
        controls={
          <>
            <SendButton />
            <CommandButton label="Elect preferred leaders" commands={[elect]} />
          </>
        }
      />
      <InOttla>
        Kafka’s <code>kafka-reassign-partitions.sh</code> and <code>kafka-leader-election.sh</code> work unchanged, but
        a replica cannot be moved between the disks of one broker. <code>ottla partition balance</code> plans and runs
        the moves, then elects the preferred leaders. You can also move replicas in the{" "}
        <Link to="explore/sandbox">sandbox</Link>.
      </InOttla>
    </>
  );
}
