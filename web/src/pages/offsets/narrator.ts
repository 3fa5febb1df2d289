// Narration for the Offsets scene: the consumer's latest action, and what a crash would do now.

import { memberProblem } from "../../closeups/member-status";
import { brokerProblem, consumerOf, transactionOf } from "../../cluster/entities";
import type { EventOf, Filter, Group, GroupOffset, Transaction } from "../../contract";
import { capitalize, duration, number, SECOND, spelledCount, type NarrationText } from "../../text/format";
import { lastOf, type PlaybackConfig, type View } from "../../simulation/view";
import { INPUT, OUTPUT_TOPIC } from "./spec";
import { historyQueries } from "./stage";

export const HOLD_MS = 2200;
export const RECORD_AVAILABLE: Filter = { kinds: ["hw.advanced"], d: { part: INPUT } };

const CONSUMER_STEPS = [
  "consumer.polled",
  "consumer.processed",
  "commit.stored",
  "commit.failed",
  "consumer.stopped",
  "consumer.positioned",
  "txn.timed_out",
  "txn.failed",
] as const;
const NARRATION_STEPS: Filter[] = [
  RECORD_AVAILABLE,
  { kinds: [...CONSUMER_STEPS] },
  { kinds: ["commit.requested"], d: { is_transactional: true } },
];
const COMPACTIONS = [{ kinds: ["offsets.compacted"] }];
export const ABORTED: Filter = { kinds: ["txn.state"], d: { state: "CompleteAbort" } };
const TRANSACTION_ENDS = [ABORTED, { kinds: ["txn.state"], d: { state: "CompleteCommit" } }];

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [
    ...historyQueries,
    { list: NARRATION_STEPS, limit: 1 },
    { list: COMPACTIONS, limit: 1 },
    { list: [{ kinds: ["txn.state"], d: { state: "PrepareAbort" } }, ABORTED], limit: 1 },
    { list: [{ kinds: ["consumer.positioned", "txn.timed_out"] }], limit: 3 },
  ],
  list: [{ level: "notice" }, { kinds: ["log.appended", "consumer.", "commit.stored", "offsets.compacted", "txn."] }],
  narrationSteps: ({ state: { groups } }) => [
    ...NARRATION_STEPS,
    ...(groups[0]?.is_transactional ? TRANSACTION_ENDS : groups[0]?.commit === "manual" ? COMPACTIONS : []),
  ],
  hold({ event, state }) {
    // A transaction's offset and markers are stored milliseconds apart, so pause playback only when the transaction
    // ends.
    if (state.groups[0]?.is_transactional && ["commit.stored", "txn.timed_out"].includes(event.kind)) return 0;
    return event.kind === "consumer.stopped" ? 4000 : event.kind === "consumer.processed" ? 400 : HOLD_MS;
  },
  pausesAt: ({ event, state }) =>
    Boolean(state.groups[0]?.is_transactional) && ["txn.state", "consumer.positioned"].includes(event.kind),
};

interface Context {
  view: View;
  group: Group;
  offsets: GroupOffset;
  /** The consumer's name. */
  name: string;
  /** Set in the transactional mode. */
  transaction?: Transaction;
}

export function narrate(view: View): NarrationText {
  const { state, pastEvents, t_us } = view;
  const [group, step] = [state.groups[0], lastOf(pastEvents, "hw.advanced", "commit.requested", ...CONSUMER_STEPS)];
  const offsets = group?.offsets[0];
  if (!group || !offsets) return ["There is no consumer group.", "Offsets are committed per consumer group."];
  const [member, leader] = [consumerOf(group, offsets), state.topics[0]?.partitions[0]?.replicas[0]?.id];
  const broker = state.brokers.find(({ id }) => id === leader);
  if (broker && brokerProblem(broker))
    return [`Broker ${broker.id} has a fault: ${brokerProblem(broker)}.`, "It holds the only replica of P0 of orders."];
  const lag = `Lag is ${number(offsets.lag)}`;
  if (!member) return [`Consumer group ${group.id} has no consumers.`, `${lag}. Records stay in the log.`];
  const [name, problem] = [member.id, memberProblem(member, t_us)];
  if (problem && member.state !== "dead")
    return [`${name} has a fault: ${problem}.`, `${lag}. Only a commit reduces it.`];

  const transaction = group.is_transactional ? transactionOf(state, group, member) : undefined;
  const context = { view, group, offsets, name, transaction };
  if (!step || (state.ledger.sent === 0 && step.kind === "consumer.positioned"))
    return [
      `The log is empty, and the position of ${name} is 0.`,
      group.commit === "manual"
        ? "Send a few records. Then poll, process and commit them."
        : `Send a few records, and crash ${name} while it processes them.`,
    ];
  if ((step.kind === "consumer.processed" || step.kind === "commit.requested") && hasTimedOut(view, step.seq))
    return [`${name} tries to continue its transaction, which has timed out.`, "The request will be rejected."];
  const abort = lastOf(pastEvents, "txn.state");
  if (step.kind === "consumer.processed" && abort && abort.seq > step.seq && abort.d.state.endsWith("Abort"))
    return ["The transaction is aborted.", "Its output stays in the log, and read_committed consumers skip it."];
  const caughtUp = t_us - step.t_us > 2 * SECOND && narrateCaughtUp(context);
  switch (step.kind) {
    case "hw.advanced":
      return [
        `The broker has appended ${span(step.d.from, step.d.to)} to P0 of orders.`,
        `${lag}. Each new record increases it, and only a commit reduces it.`,
      ];
    case "consumer.polled":
      return narratePoll(step, context);
    case "consumer.processed":
      return caughtUp || narrateProcessing(step, context);
    case "commit.requested":
      return [
        `${name} sends offset ${number(step.d.offset)} to the transaction, where it is pending.`,
        "It becomes the committed offset only if the transaction commits.",
      ];
    case "commit.stored":
      return caughtUp || narrateCompaction(step, context) || narrateCommit(step, context);
    case "commit.failed":
      return [`The commit failed with ${step.d.code}.`, "The committed offset has not changed."];
    case "consumer.stopped":
      return narrateStop(step, context);
    case "consumer.positioned":
      return narrateAbort(step, context) ?? narrateStart(step, context);
    case "txn.timed_out":
      return [
        `After transaction.timeout.ms (${duration(step.d.timeout_us)}), the coordinator aborts the transaction.`,
        "Ottla aborts at the deadline; Kafka checks for timeouts every 10 s.",
      ];
    case "txn.failed":
      return [
        `The transaction failed with ${step.d.code}.`,
        `${name} must ${step.d.is_fatal ? "restart" : "abort it"}, and then resumes from the committed offset.`,
      ];
  }
}

const span = (from: number, to: number) =>
  to - from > 1
    ? `offsets ${number(from)} ${to - from > 2 ? "to" : "and"} ${number(to - 1)}`
    : `offset ${number(from)}`;

const recordsWere = (count: number) => capitalize(spelledCount(count, "record was", "records were"));

function narratePoll({ d }: EventOf<"consumer.polled">, { name }: Context): NarrationText {
  if (d.again > 0)
    return [
      `${name} polls ${span(d.offset, d.offset + d.again)} again: a redelivery.`,
      "The broker does not track deliveries. It returns the requested offsets.",
    ];
  return [
    `${name} polls ${span(d.offset, d.next)}, so its position is ${number(d.next)}.`,
    "The position is only in the consumer’s memory. It does not affect lag.",
  ];
}

function narrateProcessing({ d }: EventOf<"consumer.processed">, context: Context): NarrationText {
  const { name, group, offsets, transaction } = context;
  const fact = `${name} processes offset ${number(d.offset)}${d.is_again ? " again" : ""}`;
  if (transaction)
    return [
      `${fact} and writes to ${OUTPUT_TOPIC} in a transaction.`,
      "Until the transaction ends, read_committed consumers stop at the LSO.",
    ];
  if (d.is_again)
    return [
      `${fact}, and writes a duplicate to ${OUTPUT_TOPIC}.`,
      group.is_idempotent
        ? "An idempotent external system ignores a repeated record."
        : "An external system that is not idempotent applies the record twice.",
    ];
  return [
    `${fact}, and writes the result to ${OUTPUT_TOPIC}.`,
    d.offset < (offsets.committed ?? 0)
      ? "The offset was committed before the record was processed."
      : "The offset is not committed yet, so a crash now would repeat the record.",
  ];
}

/** Mentions compaction only in the plain manual mode, so that it does not interrupt any other narration. */
function narrateCompaction(commit: EventOf<"commit.stored">, { view, group, transaction }: Context) {
  const compaction = lastOf(view.pastEvents, "offsets.compacted");
  if (group.commit !== "manual" || transaction || !compaction || compaction.seq < commit.seq) return null;
  return [
    `Compaction has removed ${spelledCount(compaction.d.offsets.length, "older commit")}.`,
    "The key is the group, topic and partition. Only its latest value is needed.",
  ] as const;
}

function narrateCommit({ d }: EventOf<"commit.stored">, { name, group, offsets, transaction }: Context): NarrationText {
  const offset = number(d.offset);
  const isEarly = d.offset > (offsets.last_processed ?? -1) + 1;
  const warning = "The commit covers unprocessed records, which a crash now would skip.";
  if (transaction)
    return [
      `The transaction commits its output and offset ${offset} atomically.`,
      isEarly ? warning : "Either both take effect or neither does: exactly-once within Kafka.",
    ];
  const isAuto = group.commit === "auto" || group.commit === "background";
  return [
    `${isAuto ? "Auto-commit stores" : `${name} commits`} offset ${offset}, the next offset to read.`,
    isEarly ? warning : "After a restart or rebalance, the group resumes from that offset.",
  ];
}

function narrateStop({ d }: EventOf<"consumer.stopped">, { name, offsets, transaction }: Context): NarrationText {
  const [fact, due] = [
    `${name} has stopped, and its position is lost.`,
    offsets.delivered_to - (offsets.committed ?? 0),
  ];
  if (transaction?.state === "Ongoing")
    return [fact, `Its transaction stays open until it times out or ${name} restarts.`];
  if (d.skipped > 0) return [fact, `${recordsWere(d.skipped)} committed but not processed, and will be skipped.`];
  return [
    fact,
    due > 0
      ? `${recordsWere(due)} polled but not committed, and will be redelivered.`
      : "Everything that it polled is committed, so nothing will be redelivered.",
  ];
}

/** Returns whether the transaction timed out between the previous `consumer.positioned` event and `seq`. */
function hasTimedOut({ pastEvents }: View, seq: number): boolean {
  const before = pastEvents.filter((event) => event.seq < seq);
  return lastOf(before, "txn.timed_out", "consumer.positioned")?.kind === "txn.timed_out";
}

/** Narrates the rewind that follows an aborted transaction. Returns `null` for any other change of position. */
function narrateAbort({ seq, d }: EventOf<"consumer.positioned">, context: Context): NarrationText | null {
  const { view, name, transaction } = context;
  const before = view.pastEvents.filter((event) => event.seq < seq);
  const [previous, abort] = [
    lastOf(before, "consumer.positioned", "consumer.processed"),
    lastOf(view.pastEvents, "txn.state"),
  ];
  if (!transaction || previous?.kind !== "consumer.processed" || !abort || abort.seq < previous.seq) return null;
  return [
    hasTimedOut(view, seq)
      ? `The transaction of ${name} timed out and was aborted.`
      : lastOf(before, "consumer.stopped", "consumer.processed")?.kind === "consumer.stopped"
        ? `The new producer of ${name} fences the old one and aborts its transaction.`
        : `${name} aborts the transaction, which ends with an abort marker.`,
    `read_committed consumers skip the output. ${name} resumes at offset ${number(d.offset)}.`,
  ];
}

function narrateStart({ d }: EventOf<"consumer.positioned">, { name, group, offsets }: Context): NarrationText {
  const offset = number(d.offset);
  if (d.why === "seek")
    return [
      `${name} seeks to offset ${offset}.`,
      "Reading does not remove records, so any retained offset can be read.",
    ];
  if (d.why !== "committed")
    return [`${name} starts at offset ${offset}.`, "There is no valid committed offset, so auto.offset.reset applies."];
  return [
    `${name} resumes from the committed offset, ${offset}.`,
    offsets.delivered_to > d.offset
      ? `It will poll ${span(d.offset, offsets.delivered_to)} a second time.`
      : group.skipped > 0
        ? `Earlier offsets count as processed, including ${spelledCount(group.skipped, "skipped record")}.`
        : "All earlier offsets count as processed.",
  ];
}

function narrateCaughtUp({ name, group }: Context): NarrationText | null {
  const { lag, commit, delivered, processed, duplicates, skipped, absorbed, applied_twice } = group;
  // Also check for unprocessed records: a consumer that commits before processing has a lag of 0 while still busy.
  const isProcessing = processed - absorbed - applied_twice + skipped < delivered - duplicates;
  if (lag !== 0 || commit === "manual" || isProcessing) return null;
  return [
    `${name} has caught up: lag is 0.`,
    `${recordsWere(duplicates)} redelivered, and ${recordsWere(skipped).toLowerCase()} skipped.`,
  ];
}
