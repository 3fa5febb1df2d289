import type { Command } from "../../contract";
import { offsetsOf } from "../../guide/drawings";
import { ManualControls } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { allAcked, consume, fault, heal, type Script, send, ordersSpec } from "../../guide/script";
import { CommonBelief, Definition, Definitions, Link, Watch } from "../../guide/prose";
import { count } from "../../text/format";

const target = "cons:billing/C1";
const commit: Command = { type: "commit", target };

const script: Script = {
  spec: ordersSpec({
    brokers: 1,
    value: "+10",
    group: { members: 1, commit: "manual", result: "total" },
  }),
  narrate: ({ group }) => {
    const { offsets, lag, duplicates } = group("billing");
    const [position, committed] = [offsets[0]?.position ?? "not set", offsets[0]?.committed ?? "not set"];
    const repeats = duplicates > 0 ? ` C1 has received ${count(duplicates, "record")} again.` : "";
    return `The position is ${position}, the committed offset is ${committed}, and the lag is ${lag}.${repeats}`;
  },
  narrationSteps: [
    { do: [send(7)], until: allAcked },
    ...consume(target, 3),
    { text: "C1 has processed offsets 0 to 2. Its position is 3, but it has not committed anything yet." },
    {
      do: [commit],
      until: { kinds: ["commit.stored"] },
      text: ({ billing }) => `C1 commits offset 3, the next offset to read. The lag falls to ${billing?.lag}.`,
    },
    ...consume(target, 2),
    {
      text: ({ billing }) =>
        `C1 processes two more records. Its position advances, but the lag is still ${billing?.lag}.`,
    },
    {
      do: [fault("crash", target)],
      until: 100_000,
      text: "C1 crashes before it commits. Its position was only in memory, so it is lost.",
    },
    {
      do: [heal(target)],
      until: { kinds: ["consumer.positioned"] },
      prediction: {
        question: "C1 commits offset 3, processes offsets 3 and 4, and crashes. At which offset does it resume?",
        choices: ["0", "3", "4", "5"],
        answer: ({ last }) => `${last("consumer.positioned").d.offset}`,
      },
      text: ({ last }) => `C1 restarts and resumes at the committed offset, ${last("consumer.positioned").d.offset}.`,
    },
    ...consume(target, 4),
    {
      text: ({ billing }) =>
        `C1 reads to the end of the log, and has now processed ${billing?.duplicates} records twice, so its total is wrong.`,
    },
    {
      do: [commit],
      until: { kinds: ["commit.stored"] },
      text: ({ billing }) => `C1 commits offset 7. The lag is ${billing?.lag}, and no record was skipped.`,
    },
  ],
};

const drawing = offsetsOf(0);

export function Offsets() {
  return (
    <>
      <p>
        Kafka does not delete a record when it is read. Instead, each consumer group tracks its own progress in each
        partition. Three offsets describe that progress, and the lag is derived from them. In the figure, you can be the
        consumer: poll, process and commit in any order, and crash in between.
      </p>
      <Definitions>
        <Definition term="Position">The next offset that the consumer will read. It exists only in memory.</Definition>
        <Definition term="Committed offset">
          The offset at which the group resumes after a restart or a change of owner.
        </Definition>
        <Definition term="Log end offset (LEO)">The offset that the next appended record will receive.</Definition>
        <Definition term="Lag">
          The log end offset minus the committed offset. Kafka’s tools use the high watermark as the log end.
        </Definition>
      </Definitions>
      <Figure
        name="Position, committed offset and lag"
        claims={["the lag is what follows the committed offset", "an early commit is not at-least-once"]}
        script={script}
        drawing={drawing}
        controls={<ManualControls target={target} />}
      />
      <CommonBelief>
        that a consumer resumes at the committed offset plus one. The committed offset is already the next offset to
        read. After processing offset 16, a consumer commits 17 and resumes at 17.
      </CommonBelief>
      <p>
        To <i>commit</i>, the consumer sends its group, topic, partition and offset to the <i>group coordinator</i>, the
        broker that manages the group. The coordinator appends them as a small record to the internal topic{" "}
        <code>__consumer_offsets</code>. That topic is compacted, so it retains the latest commit for each partition.
      </p>
      <p>
        Lag shows how far behind a group is, and it is the most useful metric to alert on. A constant lag is a delay. A
        growing lag means that the consumers are too slow, stalled or not running.
      </p>
      <Watch at="firstCommit">Watch a group commit an offset</Watch>
      <h2>Delivery guarantees</h2>
      <p>
        Processing a record and committing its offset are separate steps, and a consumer can crash between them. The
        order of the two steps determines the guarantee.
      </p>
      <Definitions>
        <Definition term="At-least-once">
          Call <code>commitSync()</code> after processing. After a crash, the partition’s next owner starts from the
          last commit and processes some records again.
        </Definition>
        <Definition term="At-most-once">
          Commit before processing. After a crash, some records are never processed.
        </Definition>
        <Definition term="Auto-commit">
          With <code>enable.auto.commit=true</code>, the default, the consumer commits every 5 seconds. A crash can
          cause duplicates. It can also lose records if they are processed on another thread.
        </Definition>
        <Definition term="Exactly-once">
          Write the output and commit the offsets in one <Link to="learn/exactly-once">transaction</Link>. This applies
          only to output within Kafka.
        </Definition>
      </Definitions>
      <p>
        Most applications use at-least-once delivery, so their processing should be <i>idempotent</i>: repeating it has
        no further effect. “Mark order 1003 as paid” is idempotent, but “add 10 euros to the balance” is not.
      </p>
      <Watch at="readTwice">Watch records being redelivered after a crash</Watch>
      <h2>Where a new group starts</h2>
      <p>
        A new group has no committed offset, so <code>auto.offset.reset</code> applies. With <code>earliest</code>, the
        group replays the whole retained history. With <code>latest</code>, Kafka’s default, it reads only new records.
        The figures in this guide use <code>earliest</code>. The setting has no effect while the group has a valid
        committed offset.
      </p>
      <Watch at="replay">Watch a new group replay the log</Watch>
    </>
  );
}
