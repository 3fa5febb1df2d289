import { FaultButton, SendButton } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { allAcked, fault, heal, type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, Link, Watch } from "../../guide/prose";

const reader = "cons:billing/C1";

const script: Script = {
  spec: ordersSpec({
    brokers: 1,
    cluster: { "log.retention.check.interval.ms": "1000" },
    topic: { "retention.ms": "20000", "segment.ms": "5000" },
    group: { members: 1, process_us: 300_000 },
  }),
  narrationSteps: [
    { do: [send(3)], until: 6_000_000 },
    { do: [fault("stop", reader)], until: 500_000 },
    { do: [send(3)], until: 10_000_000 },
    {
      do: [send(3)],
      until: allAcked,
      text: "Nine records are in three segments, with a retention of 20 s. The consumer in billing read three records and shut down.",
    },
    {
      until: { kinds: ["log.expired"] },
      text: ({ partition }) =>
        `The oldest segment expires and is deleted as a whole. The log now starts at offset ${partition(0).start}.`,
    },
    {
      until: { kinds: ["log.expired"] },
      prediction: {
        question: "A segment expires before billing has read it. What happens to it?",
        choices: ["it waits for billing", "it is deleted"],
        answer: "it is deleted",
      },
      text: "The second segment is deleted too, although billing has not read it.",
    },
    {
      do: [heal(reader)],
      until: { kinds: ["consumer.positioned"], d: { why: "out_of_range" } },
      highlight: "group:billing",
      text: ({ last }) =>
        `The consumer restarts, but its committed offset is out of range. It resets its position to ${last("consumer.positioned").d.offset}, the earliest offset.`,
    },
  ],
};

export function Retention() {
  return (
    <>
      <p>
        Kafka keeps records for a configured <i>retention</i> period (<code>retention.ms</code>, 7 days by default) or
        up to a size per partition (<code>retention.bytes</code>), whether or not any consumer has read them.
      </p>
      <p>
        On disk, a log is a sequence of files called <i>segments</i>, and retention deletes only whole segments. A
        segment expires when its newest record is older than the retention period, so a record often remains for longer
        than that period.
      </p>
      <Figure
        name="Retention deletes old segments"
        claims={["a record keeps its offset"]}
        script={script}
        drawing={(props) => <Logs {...props} showsSegments />}
        controls={
          <>
            <SendButton />
            <FaultButton target={reader} kind="stop" labels={["Stop billing", "Start billing"]} />
          </>
        }
      />
      <CommonBelief>
        that records are removed only when retention expires. <Link to="learn/compaction">Compaction</Link> removes them
        too, and an operator can delete the start of a log (DeleteRecords) or a whole topic.
      </CommonBelief>
      <p>
        The remaining records keep their offsets. A consumer that fetches a deleted offset receives{" "}
        <code>OFFSET_OUT_OF_RANGE</code>, and <code>auto.offset.reset</code> determines where it continues. The consumer
        never receives the deleted records, so set the retention period longer than your longest consumer outage.
      </p>
      <Watch at="expired">Watch unread records expire</Watch>
      <h2>Replay</h2>
      <p>
        Retention makes <i>replay</i> possible. After fixing a bug, reset the group’s offsets to an earlier time, and
        the group processes the records from that time on again. A new service or a backfill reads the history in the
        same way.
      </p>
      <Watch at="replay">Watch a group replay the log</Watch>
    </>
  );
}
