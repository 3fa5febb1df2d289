// Narration for the Transactions scene, derived from the current state.

import { consumerOf, findPartition, partitionsOf, transactionOf } from "../../cluster/entities";
import { makeNarration, type Narration } from "../../cluster/incidents";
import type { Group, State, Transaction } from "../../contract";
import type { PlaybackConfig, View } from "../../simulation/view";
import { count, duration, number } from "../../text/format";
import { faultCaption } from "../../text/names";
import { PROCESSOR } from "./spec";
import { historyQueries } from "./stage";
import { latestTransaction, tailOf } from "./status";

const OUTPUT = "part:invoices/0";

export const PLAYBACK: PlaybackConfig = {
  narrationSteps: () => [
    { kinds: ["txn.state"], d: { state: "CompleteCommit" } },
    { kinds: ["txn.state"], d: { state: "CompleteAbort" } },
    { kinds: ["fault.injected"] },
  ],
  manualSteps: () => [{ kinds: ["hw.advanced"], about: OUTPUT }, { kinds: ["fault.injected", "txn.failed"] }],
  historyQueries,
  list: [{ level: "notice" }, { kinds: ["txn."] }],
};

export function narrate({ state }: View): Narration {
  const processor = state.groups.find(({ id }) => id === PROCESSOR);
  if (!processor) return makeNarration(null, "invoicer has been removed.", "No new invoices are written.");
  const transaction = transactionOf(state, processor);
  return (
    narrateOutage(state) ??
    narrateProcessorProblem(processor, transaction) ??
    (processor.is_transactional ? narrateTransaction(state, transaction) : narrateAtLeastOnce(state))
  );
}

/** Describes a broker's fault for as long as the broker leads one of the partitions or coordinates the transactions. */
function narrateOutage(state: State): Narration | null {
  for (const { part, topic, partition } of partitionsOf(state)) {
    const leader = state.brokers.find(({ id }) => id === partition.leader);
    if (!leader)
      return makeNarration(`part:${part}`, `The topic ${topic.id} is offline.`, "Its partition has no leader.");
    const fault = faultCaption(leader.faults);
    if (fault)
      return makeNarration(
        `part:${part}`,
        `Broker ${leader.id}, the leader of ${topic.id}, has a fault: ${fault}.`,
        "Reads and writes can stall until it recovers or is replaced.",
      );
    if (partition.isr.length < topic.min_isr)
      return makeNarration(
        `part:${part}`,
        `The ISR of ${topic.id} is below min.insync.replicas.`,
        "Writes with acks=all are rejected until a follower rejoins the ISR.",
      );
  }
  for (const { id, coordinator } of state.transactions) {
    const fault = faultCaption(state.brokers.find((broker) => broker.id === coordinator)?.faults ?? []);
    if (fault)
      return makeNarration(
        `txn:${id}`,
        `Broker ${coordinator}, the transaction coordinator, has a fault: ${fault}.`,
        "A new coordinator can load the transactions from __transaction_state.",
      );
  }
  return null;
}

function narrateProcessorProblem(processor: Group, transaction?: Transaction): Narration | null {
  const [id, consumer] = [`group:${PROCESSOR}`, consumerOf(processor)];
  if (!consumer)
    return makeNarration(id, "invoicer has no consumers.", "Select invoicer and add a consumer to process the orders.");
  const fault = faultCaption(consumer.faults);
  if (!fault) return null;
  if (consumer.faults.every(({ fault }) => fault === "slow"))
    return makeNarration(id, "invoicer is slow.", "Its lag grows if orders arrive faster than it processes them.");
  if (transaction?.state === "Ongoing")
    return makeNarration(
      `txn:${transaction.id}`,
      `invoicer has a fault (${fault}), and its transaction is open.`,
      `The coordinator aborts it after ${duration(transaction.timeout_us)}, or when invoicer restarts.`,
    );
  const committed = processor.offsets[0]?.committed ?? null;
  const isAborted = processor.is_transactional && transaction?.state === "CompleteAbort";
  return makeNarration(
    isAborted ? OUTPUT : id,
    `invoicer has a fault (${fault})${isAborted ? ", and its transaction was aborted" : ""}.`,
    consumer.state !== "dead"
      ? `It commits nothing until it recovers. Its lag is ${number(processor.lag)}.`
      : committed === null
        ? "It has not committed an offset yet, so a restart begins at the log start."
        : `After a restart, it resumes at committed offset ${number(committed)}.`,
  );
}

function narrateTransaction(state: State, transaction?: Transaction): Narration {
  const partition = findPartition(state, "invoices/0")?.partition;
  const cells = partition ? latestTransaction(partition) : [];
  const last = cells.at(-1);
  if (!partition || !last || !transaction)
    return makeNarration(
      `group:${PROCESSOR}`,
      "invoicer writes one invoice for each order.",
      "A transaction commits its invoices and its input offset together.",
    );
  if (last.txn === "commit_marker")
    return makeNarration(
      OUTPUT,
      `The commit marker at offset ${number(last.offset)} ends the transaction.`,
      "Its invoices become visible to read_committed consumers together.",
    );
  if (last.txn === "abort_marker")
    return makeNarration(
      OUTPUT,
      `The abort marker at offset ${number(last.offset)} ends the transaction.`,
      "Its invoices stay in the log, but read_committed consumers skip them.",
    );
  // A long transaction may start before the tail. In that case, count its records from the LSO.
  const invoices = cells.length < tailOf(partition).length ? cells.length : last.offset + 1 - partition.lso;
  const isRedone = tailOf(partition).some(
    (cell) => cell.txn === "aborted" && cells.some(({ key }) => key === cell.key),
  );
  return makeNarration(
    OUTPUT,
    isRedone
      ? "invoicer writes the aborted invoices again in a new transaction."
      : `The open transaction contains ${count(invoices, "invoice")}.`,
    `read_committed consumers stop at the last stable offset, ${number(partition.lso)}.`,
  );
}

function narrateAtLeastOnce(state: State): Narration {
  const reader = state.groups.find(({ id, applied_twice }) => id !== PROCESSOR && applied_twice > 0);
  return makeNarration(
    `group:${reader?.id ?? PROCESSOR}`,
    "Without transactions, invoicer commits its offset in a separate step.",
    reader
      ? `${reader.id} has read ${count(reader.applied_twice, "invoice")} twice. This is at-least-once.`
      : "If it crashes before that commit, it writes the same invoices again.",
  );
}
