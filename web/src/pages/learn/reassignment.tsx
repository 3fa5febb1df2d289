import { CommonBelief, InOttla, Link } from "../../guide/prose";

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
      <InOttla>
        Kafka’s <code>kafka-reassign-partitions.sh</code> and <code>kafka-leader-election.sh</code> work unchanged, but
        a replica cannot be moved between the disks of one broker. <code>ottla partition balance</code> plans and runs
        the moves, then elects the preferred leaders. You can also move replicas in the{" "}
        <Link to="explore/sandbox">sandbox</Link>.
      </InOttla>
    </>
  );
}
