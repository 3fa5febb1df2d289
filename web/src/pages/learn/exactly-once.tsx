import type { GroupSpec, Spec } from "../../contract";
import { FaultButton, ManualControls, SendButton } from "../../guide/controls";
import { Pipeline } from "../../guide/drawings";
import { Figure, FigureWithSetting } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { CommonBelief, Definition, Definitions, InOttla, Link, Watch } from "../../guide/prose";
import {
  allAcked,
  consume,
  fault,
  heal,
  type NarrationStep,
  ordersSpec,
  type Script,
  send,
  sendKey,
  SHORT_KEYS,
} from "../../guide/script";
import { count, SECOND } from "../../text/format";

const lostAck = (isIdempotent: string): Script => ({
  spec: ordersSpec({
    brokers: 1,
    value: "+10",
    group: { members: 1, result: "total" },
    producer: { "enable.idempotence": isIdempotent, "request.timeout.ms": "3000" },
  }),
  narrationSteps: [
    {
      do: [sendKey("ann"), sendKey("bob")],
      until: allAcked,
      text: "The broker has appended and acknowledged two orders of 10 each, and billing has added them up.",
    },
    {
      do: [fault("deaf", "prod:checkout"), sendKey("cy")],
      until: SECOND,
      highlight: "key:cy",
      text: "The broker appends a third record, but the network drops the ack.",
    },
    {
      until: { kinds: ["producer.retry"] },
      highlight: "key:cy",
      text: "The request times out. The producer cannot tell whether the record was appended, so it must retry.",
    },
    {
      do: [heal("prod:checkout")],
      prediction: {
        question: "The ack for a record is lost, and the producer retries. How often is the record in the log?",
        choices: ["not at all", "once", "twice"],
        answer: ({ state }) => (state.ledger.stored_twice > 0 ? "twice" : "once"),
      },
      until: allAcked,
      highlight: "key:cy",
      text: ({ state }) =>
        state.ledger.stored_twice > 0
          ? "The broker treats the retry as a new batch. The log now contains the record twice, and billing charges it twice."
          : "The broker recognizes the retry by its sequence number, and acknowledges it without appending it again.",
    },
  ],
});

const processor = "cons:invoicer/C1";

/** The stream processor `invoicer` turns each order into an invoice, and `billing` reads the invoices. */
function invoicing(isolation: string, overrides?: Partial<GroupSpec>): Spec {
  const spec = ordersSpec({ keys: SHORT_KEYS, value: "+10" });
  return {
    ...spec,
    topics: [...spec.topics, { id: "invoices", partitions: 1, rf: 3 }],
    groups: [
      {
        id: "invoicer",
        topic: "orders",
        members: 1,
        role: "processor",
        output: { topic: "invoices" },
        commit: "manual",
        is_transactional: true,
        // A static member gets its partition back without waiting for its old session to expire.
        is_static: true,
        ...overrides,
      },
      { id: "billing", topic: "invoices", members: 1, result: "total", config: { "isolation.level": isolation } },
    ],
  };
}

const processTwoOrders: NarrationStep[] = [{ do: [send(2)], until: allAcked }, ...consume(processor, 2)];
const commit: NarrationStep = { do: [{ type: "commit", target: processor }], until: 2 * SECOND };
const crash: NarrationStep = { do: [fault("crash", processor)], until: 100_000 };
const restart: NarrationStep = { do: [heal(processor)], until: 3 * SECOND };

const transactions = (isolation: string): Script => ({
  spec: invoicing(isolation),
  narrationSteps: [
    ...processTwoOrders,
    {
      highlight: "part:invoices/0",
      text: ({ billing }) =>
        `The processor invoicer has written two invoices in an open transaction. The LSO stays at 0, and billing has read ${billing?.processed ? "both anyway" : "neither"}.`,
    },
    {
      ...commit,
      highlight: "part:invoices/0",
      text: "The transaction commits the invoices and the input offset together. A commit marker is appended, and the LSO advances.",
    },
    ...processTwoOrders,
    {
      ...crash,
      text: "The processor writes two more invoices, and crashes before it commits. Its transaction is still open.",
    },
    {
      ...restart,
      highlight: "part:invoices/0",
      text: "When the processor restarts, the coordinator aborts the open transaction. An abort marker is appended.",
    },
    ...consume(processor, 2),
    {
      ...commit,
      highlight: "group:billing",
      text: ({ billing, partition }) =>
        `The processor repeats those two orders and commits. For ${count(partition(0).records, "order")}, billing has read ${count(billing?.processed ?? 0, "invoice")}.`,
    },
  ],
});

const sideEffect: Script = {
  spec: invoicing("read_committed", { external: "email" }),
  narrationSteps: [
    ...processTwoOrders,
    {
      highlight: "group:invoicer",
      text: "For each of two orders, invoicer writes an invoice in a transaction and also sends an email.",
    },
    crash,
    {
      ...restart,
      text: "The processor crashes and restarts. The invoices are aborted, but the emails have already been sent.",
    },
    ...consume(processor, 2),
    {
      ...commit,
      highlight: "group:invoicer",
      text: ({ billing, group }) =>
        `Both orders are processed again. In Kafka, billing has read ${count(billing?.processed ?? 0, "invoice")}, but ${count(group("invoicer").applied_twice, "email")} were sent twice.`,
    },
  ],
};

export function ExactlyOnce() {
  return (
    <>
      <p>
        Duplicates have two causes: a producer retries a write that had succeeded, or a consumer processes a record
        again after a crash. Kafka’s <i>exactly-once semantics</i> (EOS) address the first with idempotent producers,
        and the second with transactions.
      </p>
      <h2>Idempotent producers</h2>
      <p>
        An <i>idempotent producer</i> receives a <i>producer id</i> from a broker, and adds a <i>sequence number</i> to
        each batch. The leader remembers the latest sequence numbers of each producer, so it can recognize a retry. The
        Java client enables this by default.
      </p>
      <FigureWithSetting
        name="A retry after a lost ack"
        claims={["idempotence appends a retry once"]}
        script={lostAck}
        drawing={Logs}
        controls={
          <>
            <SendButton />
            <FaultButton target="prod:checkout" kind="deaf" labels={["Drop the acks", "Deliver the acks"]} />
          </>
        }
        setting="Idempotence"
        values={["false", "true"]}
        rule={(choice) => (
          <>
            The producer is idempotent: {choice}. <code>enable.idempotence</code>
          </>
        )}
      />
      <CommonBelief>
        that an idempotent producer removes all duplicates. It covers only its own retries. If the application calls{" "}
        <code>send()</code> again, for example after a restart, that is a new record.
      </CommonBelief>
      <p>
        Sequence numbers also keep a partition’s batches in order when several requests are in flight and one is
        retried.
      </p>
      <Watch at="idempotentRetry">Watch a retry with and without idempotence</Watch>
      <h2>Transactions</h2>
      <p>
        A <Link to="learn/connect-and-streams">stream processor</Link> consumes records, transforms them and produces
        the results. A <i>transaction</i> makes its output records and its offset commit atomic: either all of them take
        effect, or none. After a crash, the processor repeats exactly the input whose output was aborted.
      </p>
      <Definitions>
        <Definition term="Transaction coordinator">
          The broker that manages a producer’s <code>transactional.id</code>. It stores the state of each transaction in
          the internal topic <code>__transaction_state</code>.
        </Definition>
        <Definition term="Transaction marker">
          A commit or abort record that ends a transaction in each of its partitions. It occupies an offset, but
          applications never receive it.
        </Definition>
        <Definition term="Last stable offset (LSO)">
          The first offset of the oldest open transaction in a partition, or the high watermark if none is open.
        </Definition>
        <Definition term="read_committed">
          The isolation level at which a consumer reads only up to the LSO, and skips aborted records.
        </Definition>
      </Definitions>
      <FigureWithSetting
        name="A transaction commits and another is aborted"
        claims={["read_committed hides open and aborted records"]}
        script={transactions}
        drawing={Pipeline}
        controls={<ManualControls target={processor} />}
        setting="Isolation level"
        values={["read_committed", "read_uncommitted"]}
        rule={(choice) => (
          <>
            The group billing uses {choice} isolation. <code>isolation.level</code>
          </>
        )}
      />
      <CommonBelief>
        that an abort removes records. They stay in the log, and a consumer with <code>read_uncommitted</code>, the Java
        client’s default, receives them.
      </CommonBelief>
      <p>
        A processor that appears to have crashed may only be paused, and could resume writing as a <i>zombie</i>. To
        prevent this, the coordinator increments the <i>producer epoch</i> when a new instance starts with the same{" "}
        <code>transactional.id</code>. The coordinator also aborts the open transaction, and requests with the old epoch
        are rejected. This is called <i>fencing</i>. Since Kafka 4.0, the epoch also rises at the end of every
        transaction, so that a delayed write cannot become a part of the next one (KIP-890).
      </p>
      <Watch at="transactions">Watch a processor crash during a transaction</Watch>
      <h2>Open transactions block consumers</h2>
      <p>
        While a transaction is open, the LSO cannot advance. Consumers with <code>read_committed</code> then receive no
        later records in that partition, even from other producers. If the producer never returns, the coordinator
        aborts the transaction after <code>transaction.timeout.ms</code>: 1 minute by default, and 10 seconds in the
        explorer.
      </p>
      <p>
        A transaction that is open in a partition but unknown to its coordinator is called <i>hanging</i>. It never
        times out, so an operator must abort it. The transaction protocol of Kafka 4.0 (KIP-890) prevents the delayed
        writes that cause hanging transactions.
      </p>
      <InOttla>
        The coordinator aborts a transaction as soon as its timeout expires. Apache Kafka checks for timed-out
        transactions every 10 seconds.
      </InOttla>
      <Watch at="openTransaction">Watch an open transaction block a consumer</Watch>
      <h2>Where the guarantee ends</h2>
      <CommonBelief>
        that exactly-once means that your code runs once per record. It can run several times, but only one run’s output
        to Kafka is committed.
      </CommonBelief>
      <p>
        A transaction covers only Kafka topics and offsets. Aborting it cannot undo an email, an HTTP request or a
        database write, so those side effects are still at-least-once.
      </p>
      <Figure
        name="A side effect outside the transaction"
        claims={["a side effect is never undone", "read_committed hides open and aborted records"]}
        script={sideEffect}
        drawing={Pipeline}
        controls={<ManualControls target={processor} />}
      />
      <p>
        To extend the guarantee, make the external write idempotent, for example with an upsert or an idempotency key.
        Alternatively, store the consumer’s offsets in the external database, in the same database transaction as the
        results.
      </p>
      <Watch at="idempotentSystem">Watch an idempotent system ignore a repeated request</Watch>
    </>
  );
}
