// Narration for the Offsets scene: the consumer's latest action, and what a crash would do now.

import type { EventOf, Group, GroupOffset } from "../../contract";
import { capitalize, number, SECOND, spelledCount, type NarrationText } from "../../text/format";
import { lastOf, type PlaybackConfig, type View } from "../../simulation/view";
import { historyQueries } from "./stage";

const STEPS = [
  "hw.advanced",
  "consumer.polled",
  "consumer.processed",
  "commit.stored",
  "commit.failed",
  "consumer.stopped",
  "consumer.positioned",
] as const;
const NARRATION_STEPS = [{ kinds: [...STEPS] }];
const COMPACTIONS = [{ kinds: ["offsets.compacted"] }];

export const PLAYBACK: PlaybackConfig = {
  historyQueries: [...historyQueries, { list: NARRATION_STEPS, limit: 1 }, { list: COMPACTIONS, limit: 1 }],
  list: [{ level: "notice" }, { kinds: ["log.appended", "consumer.", "commit.stored", "offsets.compacted"] }],
  narrationSteps: ({ state }) =>
    state.groups[0]?.commit === "manual" ? [...NARRATION_STEPS, ...COMPACTIONS] : NARRATION_STEPS,
  hold: ({ event }) => (event.kind === "consumer.stopped" ? 4000 : event.kind === "consumer.processed" ? 400 : 2200),
};

export function narrate({ state, pastEvents, t_us }: View): NarrationText {
  const [group, step] = [state.groups[0], lastOf(pastEvents, ...STEPS)];
  const offsets = group?.offsets[0];
  if (!group || !offsets) return ["This run has no group.", "So nobody keeps an offset."];
  if (!step || (state.ledger.sent === 0 && step.kind === "consumer.positioned"))
    return [
      "The log is empty, and C1 waits at offset 0.",
      group.commit === "manual"
        ? "Send a few records. Then poll, process and commit for C1."
        : "Send a few records, and crash it while it works.",
    ];
  // Mention compaction only in manual mode, so that it does not interrupt the narration of a running consumer.
  const compaction = group.commit === "manual" && lastOf(pastEvents, "offsets.compacted");
  if (compaction && compaction.seq > step.seq && step.kind === "commit.stored")
    return [
      `Compaction has removed ${spelledCount(compaction.d.offsets.length, "older commit")}.`,
      "Group, topic and partition are the key. Only its newest value counts.",
    ];
  switch (step.kind) {
    case "hw.advanced":
      return [
        `The log grows: it has ${span(step.d.from, step.d.to)} now.`,
        `Lag is ${number(offsets.lag)}: it grows with each record, and only a commit lowers it.`,
      ];
    case "consumer.polled":
      return step.d.again > 0
        ? [
            `C1 reads ${span(step.d.offset, step.d.offset + step.d.again)} again.`,
            "The broker does not remember what it delivered. Only offsets count.",
          ]
        : [
            `C1 polls ${span(step.d.offset, step.d.next)}, so its position is ${number(step.d.next)}.`,
            "Only C1 knows that. The commit has not moved, and neither has lag.",
          ];
    case "consumer.processed":
      return (t_us - step.t_us > 2 * SECOND && narrateCaughtUp(group)) || narrateProcessing(step, group, offsets);
    case "commit.stored":
      return (t_us - step.t_us > 2 * SECOND && narrateCaughtUp(group)) || narrateCommit(step, group, offsets);
    case "commit.failed":
      return ["The commit has failed.", `The coordinator answered ${step.d.code}.`];
    case "consumer.stopped":
      return narrateCrash(step, offsets);
    case "consumer.positioned":
      return narrateStart(step, group, offsets);
  }
}

const span = (from: number, to: number) =>
  to - from > 1
    ? `offsets ${number(from)} ${to - from > 2 ? "to" : "and"} ${number(to - 1)}`
    : `offset ${number(from)}`;

function narrateProcessing(
  { d }: EventOf<"consumer.processed">,
  { is_idempotent }: Group,
  { committed }: GroupOffset,
): NarrationText {
  const fact = `C1 has processed offset ${number(d.offset)}`;
  if (d.is_again)
    return [
      `${fact} a second time.`,
      is_idempotent
        ? "An idempotent sink knows the record, and ignores it."
        : "Unless the sink is idempotent, the record takes effect twice.",
    ];
  return [
    `${fact}.`,
    d.offset < (committed ?? 0)
      ? "It was committed before the work was done."
      : "It is not committed yet, so a crash now would repeat it.",
  ];
}

function narrateCommit({ d }: EventOf<"commit.stored">, group: Group, { last_processed }: GroupOffset): NarrationText {
  const isEarly = d.offset > (last_processed ?? -1) + 1;
  if (isEarly && group.commit === "background")
    return [
      `The timer commits ${number(d.offset)}: all that C1 has polled.`,
      "The other thread is not that far. A crash now would skip records.",
    ];
  return [
    `C1 commits ${number(d.offset)}, the next offset to read.`,
    isEarly
      ? "It has not processed all before that. A crash now would skip records."
      : "Whoever reads P0 after a crash will start exactly there.",
  ];
}

function narrateCrash({ d }: EventOf<"consumer.stopped">, { committed, delivered_to }: GroupOffset): NarrationText {
  const [fact, due] = ["C1 has stopped, and its position is gone.", delivered_to - (committed ?? 0)];
  if (d.skipped > 0)
    return [
      fact,
      `${capitalize(spelledCount(d.skipped, "record was", "records were"))} committed too early, and will never be processed.`,
    ];
  return [
    fact,
    due > 0
      ? `${capitalize(spelledCount(due, "record was", "records were"))} read but not committed, and will come again.`
      : "All that it read is committed, so nothing will be repeated.",
  ];
}

function narrateStart(
  { d }: EventOf<"consumer.positioned">,
  { skipped }: Group,
  { delivered_to }: GroupOffset,
): NarrationText {
  const offset = number(d.offset);
  if (d.why === "seek")
    return [`C1 seeks to offset ${offset}.`, "Reading removes nothing, so a consumer may go anywhere in the log."];
  if (d.why !== "committed")
    return [`C1 starts over at offset ${offset}.`, "It finds no commit to go on from, so auto.offset.reset decides."];
  return [
    `C1 starts again at the committed offset, ${offset}.`,
    delivered_to > d.offset
      ? `It will read ${span(d.offset, delivered_to)} a second time.`
      : skipped > 0
        ? `All before that counts as done, even ${spelledCount(skipped, "skipped record")}.`
        : "Everything before that counts as done.",
  ];
}

function narrateCaughtUp({
  lag,
  commit,
  delivered,
  processed,
  duplicates,
  skipped,
  absorbed,
  applied_twice,
}: Group): NarrationText | null {
  // If the consumer commits before it processes, lag is 0 even though records are still being processed.
  const isAtWork = processed - absorbed - applied_twice + skipped < delivered - duplicates;
  if (lag !== 0 || commit === "manual" || isAtWork) return null;
  const harm =
    absorbed > 0 && applied_twice + skipped === 0
      ? "none took effect twice"
      : `skipped ${spelledCount(skipped, "record")}`;
  return ["C1 has caught up: lag is 0.", `It has read ${spelledCount(duplicates, "record")} twice, and ${harm}.`];
}
