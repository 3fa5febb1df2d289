import { replicasOf } from "../../guide/drawings";
import { Figure } from "../../guide/figure";
import { allAcked, type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, Definition, Definitions, Term, Watch } from "../../guide/prose";

const script: Script = {
  spec: ordersSpec({}),
  narrationSteps: [
    {
      do: [send(8)],
      until: allAcked,
      text: "All three replicas have the same eight records, so the high watermark equals the log end offset.",
    },
    {
      do: [send(1)],
      until: { kinds: ["log.appended"] },
      highlight: "rec:9",
      text: "The leader appends a record above the high watermark. The record could be lost if the leader failed now.",
    },
    {
      until: { kinds: ["log.copied"] },
      highlight: "rec:9",
      prediction: {
        question: "One of the two followers has fetched a new record. Can consumers read it yet?",
        choices: ["yes", "no"],
        answer: ({ partition }) => (partition(0).hw === partition(0).leo ? "yes" : "no"),
      },
      text: "One follower has replicated the record. The high watermark does not advance yet.",
    },
    {
      until: { kinds: ["log.copied"] },
      highlight: "rec:9",
      text: "Both followers have replicated it. The leader learns this from the offset in their next fetch requests.",
    },
    {
      until: { kinds: ["producer.acked"] },
      highlight: "rec:9",
      text: "The high watermark advances. Consumers can read the record, and the producer receives its ack.",
    },
  ],
};

const drawing = replicasOf(0);

export function Replication() {
  return (
    <>
      <p>
        Of a partition’s <i>replicas</i>, commonly three, one is the <Term highlight="rep:orders/0@1">leader</Term>. It
        handles all writes to the partition and, by default, all reads. The others are{" "}
        <Term highlight="rep:orders/0@2">followers</Term>, which continuously fetch the leader’s log. The leader and the
        followers that are caught up form the <i>in-sync replica set</i> (ISR).
      </p>
      <CommonBelief>
        that the high watermark is the last replicated offset. It is one higher: the first offset that is not yet known
        to be on every in-sync replica.
      </CommonBelief>
      <p>
        Every in-sync replica has all records below the <Term highlight="part:orders/0">high watermark</Term>. These
        records are called <i>committed</i>. Consumers can read only up to the high watermark, so they never see a
        record that could disappear when another in-sync replica becomes the leader. To hold a record above the high
        watermark, cut a follower’s link with the scissors, and send.
      </p>
      <Figure
        name="Three replicas of one partition"
        claims={["the high watermark waits for the ISR"]}
        script={script}
        drawing={drawing}
      />
      <h2>Acknowledgments</h2>
      <CommonBelief>
        that followers send acks to the leader. They send only fetch requests. A fetch for offset 9 tells the leader
        that the follower has everything below 9.
      </CommonBelief>
      <p>
        The producer’s <code>acks</code> setting determines when the leader acknowledges a write. It trades latency for
        durability.
      </p>
      <Definitions>
        <Definition term="acks=0">
          The producer does not wait for an ack (fire and forget). This is the fastest setting, and records can be lost
          without an error.
        </Definition>
        <Definition term="acks=1">
          The leader acknowledges after appending to its own log. The record is lost if the leader fails before a
          follower has replicated it.
        </Definition>
        <Definition term="acks=all">
          The leader acknowledges once every in-sync replica has the record. This is the most durable setting, and the
          Java client’s default.
        </Definition>
      </Definitions>
      <Watch at="lostWithAcks1">Watch acks=1 lose acknowledged records</Watch>
      <h2>Leaving and rejoining the ISR</h2>
      <CommonBelief>
        that a follower leaves the ISR when it is too many records behind. The limit is a time, so that a burst of
        writes does not remove healthy followers.
      </CommonBelief>
      <p>
        One stalled follower must not block writes indefinitely. If a follower has not caught up with the leader’s log
        end offset for <code>replica.lag.time.max.ms</code> (30 seconds by default), the leader asks the controller to
        remove that follower from the ISR. The follower rejoins when it has caught up.
      </p>
      <Watch at="isrShrinks">Watch two followers leave the ISR</Watch>
      <h2>The minimum ISR size</h2>
      <p>
        If both followers fall behind, the ISR contains only the leader, and <code>acks=all</code> is no safer than{" "}
        <code>acks=1</code>. With <code>min.insync.replicas=2</code>, the leader rejects such writes instead. The usual
        production configuration is a replication factor of 3, <code>acks=all</code> and{" "}
        <code>min.insync.replicas=2</code>, which stays writable when one broker fails.
      </p>
      <Watch at="writeRejected">Watch the leader reject a write</Watch>
    </>
  );
}
