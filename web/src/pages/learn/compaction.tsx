import { CompactedLog } from "../../guide/compacted-log";
import { RecordFields } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { CommonBelief, InOttla, Watch } from "../../guide/prose";
import { type Moment, ordersSpec, type Script, sendRecord } from "../../guide/script";
import { SECOND } from "../../text/format";

const COMPACTED = { kinds: ["log.compacted"] };
const allProcessed = ({ state, billing }: Moment) => billing?.processed === state.ledger.sent;

const script: Script = {
  spec: ordersSpec({
    brokers: 1,
    topic: {
      "cleanup.policy": "compact",
      "segment.ms": "4000",
      "min.cleanable.dirty.ratio": "0.01",
      "delete.retention.ms": "4000",
    },
    group: { members: 1, result: "table" },
  }),
  narrationSteps: [
    {
      do: [sendRecord("ann", "Oslo"), sendRecord("bob", "Rome"), sendRecord("ann", "Lima"), sendRecord("cy", "Kyiv")],
      until: allProcessed,
      text: "The log has four records for three keys. The group billing keeps the last value of each key in a table.",
    },
    { until: 4 * SECOND },
    {
      do: [sendRecord("ann", "Bern")],
      until: COMPACTED,
      text: "A new segment has started, and the cleaner has removed Oslo. Lima stays, because the cleaner does not read the active segment.",
    },
    {
      do: [sendRecord("bob", null)],
      until: allProcessed,
      highlight: "rec:6",
      text: "A record with a null value, a tombstone, deletes bob from the table. His address is still in the log.",
    },
    { until: 4 * SECOND },
    {
      do: [sendRecord("dee", "Riga")],
      prediction: {
        question:
          "The cleaner removes records from the middle of the log. What happens to the offsets of the later ones?",
        choices: ["they stay the same", "they move down"],
        answer: "they stay the same",
      },
      until: COMPACTED,
      highlight: "rec:6",
      text: "The next segment closes, and the cleaner removes Rome and Lima. The tombstone stays for now.",
    },
    { until: 5 * SECOND },
    {
      do: [sendRecord("eve", "Baku")],
      until: COMPACTED,
      text: ({ partition }) =>
        `A later pass removes the tombstone too. ${partition(0).records} records remain, all at their old offsets.`,
    },
  ],
};

export function Compaction() {
  return (
    <>
      <p>
        Suppose that a topic holds your customers’ addresses, with one record for each move. Retention would delete the
        address of a customer who has not moved for a week. Keeping everything would make a new consumer read years of
        old addresses. What you want to keep is the latest record for each key.
      </p>
      <p>
        That is <i>log compaction</i>, which you select with <code>cleanup.policy=compact</code>. A background thread,
        the <i>log cleaner</i>, rewrites old segments without the records whose key appears again later. A consumer that
        reads the log into a table ends up with the same table as before.
      </p>
      <Figure
        name="The cleaner keeps the latest record for each key"
        claims={["compaction keeps a key’s latest record", "a record keeps its offset"]}
        script={script}
        drawing={CompactedLog}
        controls={<RecordFields initial={["cy", "Nice"]} canDelete />}
      />
      <CommonBelief>
        that a compacted topic has one record per key. It has at least the latest one. Consumers must expect older ones
        too.
      </CommonBelief>
      <p>
        The remaining records keep their order and their offsets, so the offsets have gaps. The cleaner never touches
        the <i>active</i> segment, to which records are being appended, and by default it waits until half of the rest
        has not been compacted yet (<code>min.cleanable.dirty.ratio</code>). Every record needs a key: the broker
        rejects one that has none. The figure starts a segment every four seconds, so that you need not wait.
      </p>
      <Watch at="compaction">Watch compaction keep the latest record for each key</Watch>
      <h2>Deleting a key</h2>
      <p>
        How do you delete from a log that you can only append to? You append a <i>tombstone</i>: a record with the key
        and a null value. A consumer that reads it removes the key from its table, and the cleaner removes the key’s
        earlier records.
      </p>
      <CommonBelief>
        that a tombstone erases data at once. The old values stay until the cleaner runs, which can take weeks on a
        quiet topic. Set <code>max.compaction.lag.ms</code> to make it run sooner.
      </CommonBelief>
      <p>
        The tombstone itself stays for <code>delete.retention.ms</code> (one day, but four seconds in the figure) after
        it is first compacted, so that consumers have time to see it. A consumer that has read the old value and then
        falls further behind than that can miss the tombstone, and keeps the key forever.
      </p>
      <p>
        Kafka uses all of this itself. <code>__consumer_offsets</code> is a compacted topic whose keys are a group, a
        topic and a partition, and deleting a group writes tombstones.
      </p>
      <InOttla>
        The cleaner also keeps the first batch of each leader epoch, emptied if necessary, so that a follower that
        catches up later learns where each epoch starts. Consumers see no difference.
      </InOttla>
    </>
  );
}
