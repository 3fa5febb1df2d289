import { failoverOf } from "../../guide/drawings";
import { failover } from "../../guide/failover";
import { Figure } from "../../guide/figure";
import { allAcked, type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, InOttla, Term, Watch } from "../../guide/prose";

const script: Script = {
  spec: ordersSpec({}),
  narrationSteps: [{ do: [send(7)], until: allAcked }, ...failover({ partition: 0, leader: 1 })],
};

const drawing = failoverOf(0);

export function Crash() {
  return (
    <>
      <CommonBelief>
        that one of the brokers is the controller. That was true with ZooKeeper, which Kafka 4.0 removed. A KRaft
        controller is a separate role, although it can share a process with a broker.
      </CommonBelief>
      <p>
        If a broker fails, every partition that it led needs a new leader. The{" "}
        <Term highlight="ctrl:active">KRaft controller</Term> makes that decision. It manages the cluster’s metadata:
        brokers, topics, leaders and ISRs. A quorum of controllers, usually three, replicates this metadata with the
        Raft protocol, and one of them is active.
      </p>
      <p>
        Every broker sends heartbeats to the active controller. If none arrives for{" "}
        <code>broker.session.timeout.ms</code> (9 seconds), the controller <i>fences</i> the broker, which means that it
        can no longer lead. For each affected partition, the controller elects the first available replica that is in
        the ISR, and increments the <i>leader epoch</i>. The figure crashes the leader once. Use the power switches to
        find out how many crashes the partition survives.
      </p>
      <Figure
        name="A leader crashes and a follower takes over"
        claims={["a crash keeps the log", "only an unclean election loses acknowledged records"]}
        script={script}
        drawing={drawing}
      />
      <p>
        Clients are not notified of the election. Their requests fail or time out, so they request new metadata from any
        broker and retry at the new leader.
      </p>
      <InOttla>
        If only the broker’s process dies, its connection to the controller closes, and Ottla fences the broker
        immediately. Apache Kafka waits for the session timeout in this case too. The figure shows a machine crash,
        where both systems wait for the timeout.
      </InOttla>
      <Watch at="election">Watch a leader election</Watch>
      <h2>Which records survive?</h2>
      <CommonBelief>
        that electing an in-sync replica never loses acknowledged data. That holds only for <code>acks=all</code>.
      </CommonBelief>
      <p>
        A new leader from the ISR has every record below the high watermark, and therefore every record that was
        acknowledged under <code>acks=all</code>. Records that only the old leader had are lost: that broker truncates
        them when it returns. Under <code>acks=1</code>, those records may already have been acknowledged.
      </p>
      <p>
        This guarantee requires a surviving in-sync replica. Set <code>min.insync.replicas=2</code>, so that every
        record acknowledged under <code>acks=all</code> is on at least two brokers.
      </p>
      <Watch at="lostWithAcks1">Watch acks=1 lose acknowledged records</Watch>
      <h2>Offline partitions</h2>
      <p>
        If no in-sync replica is running, the partition is <i>offline</i> until a replica that has every committed
        record returns. Other partitions remain available. Producers buffer their records and retry, and report an error
        after <code>delivery.timeout.ms</code> (2 minutes).
      </p>
      <Watch at="offline">Watch a partition go offline</Watch>
    </>
  );
}
