// The Offsets scene's actions. In manual commit mode, the clock advances until each action has taken effect.

import { consumerOf, memberId, transactionOf } from "../../cluster/entities";
import type { Command, CommitMode, Filter, Group, Id, State } from "../../contract";
import type { Action } from "../../controls/action";
import { SECOND } from "../../text/format";
import type { ActionResult, Player } from "../../simulation/player";
import { mayMatch } from "../../simulation/view";
import { ABORTED, HOLD_MS, RECORD_AVAILABLE } from "./narrator";
import { CONSUMER, GROUP, PRODUCER, specWith } from "./spec";

/** How long to wait for an action's effect. This is enough for the slowest action, which is joining the group. */
const TIMEOUT_US = 15 * SECOND;
/** A gap between actions separates them on the timeline and lets in-flight responses arrive. */
const ACTION_GAP_US = SECOND / 4;
const FETCH_MAX_WAIT_US = SECOND / 2;
const CRASH: Command = { type: "fault", fault: "crash", target: CONSUMER };
const RESTART: Command = { type: "heal", target: CONSUMER };
/** Events that indicate that an action has failed. */
const FAILURES: Filter = { kinds: ["command.rejected", "commit.failed", "txn.failed"] };
const POSITIONED: Filter = { kinds: ["consumer.positioned"] };

async function performAction(player: Player, effect: Filter, ...commands: Command[]): ActionResult {
  player.pause();
  void player.advance(ACTION_GAP_US);
  const errorMessage = await player.command(...commands);
  const view = player.view.value;
  if (errorMessage || !view) return errorMessage;
  if (view.state.groups[0]?.commit !== "manual") {
    player.play();
    return null;
  }
  const isDone = view.events.some((event) => mayMatch(event, effect) || mayMatch(event, FAILURES));
  const result = isDone ? null : await player.advance(TIMEOUT_US, [effect, FAILURES]);
  // Keep playing after a failed transaction, so that the consumer has time to recover.
  if (player.view.value?.event.kind === "txn.failed") player.play(HOLD_MS);
  return result;
}

export const seek = (player: Player, to: Extract<Command, { type: "seek" }>["to"]) =>
  performAction(player, POSITIONED, { type: "seek", target: GROUP, to });

/** A commit mode of the simulation, or "transaction" for the manual mode with transactions. */
export type Mode = CommitMode | "transaction";

export const modeOf = ({ commit, is_transactional }: Group): Mode =>
  is_transactional ? "transaction" : (commit ?? "manual");

export function setMode(player: Player, group: Group, mode: Mode): ActionResult {
  const set = (key: string, value: string | boolean): Command => ({ type: "set", target: GROUP, key, value });
  const commit = mode === "transaction" ? "manual" : mode;
  // Most commit modes do not support transactions, so disable transactions before changing the mode, and enable them
  // only afterwards.
  return performAction(
    player,
    POSITIONED,
    ...(group.is_transactional ? [set("is_transactional", false)] : []),
    ...(group.commit === commit ? [] : [set("commit", commit)]),
    ...(mode === "transaction" ? [set("is_transactional", true)] : []),
  );
}

/** Holds playback to show the short-lived pending offset, then plays until the transaction ends. */
async function commitTransaction(player: Player, target: Id): ActionResult {
  const errorMessage = await performAction(player, { kinds: ["commit.requested"] }, { type: "commit", target });
  if (player.view.value?.state.groups[0]?.offsets[0]?.pending != null) player.play(HOLD_MS);
  return errorMessage;
}

/** Waits for both the abort marker and the consumer's rewind, which can happen in either order. */
async function abortTransaction(player: Player, target: Id): ActionResult {
  const errorMessage = await performAction(player, ABORTED, { type: "abort", target });
  const offsets = player.view.value?.state.groups[0]?.offsets[0];
  if (errorMessage || !offsets || offsets.position === (offsets.committed ?? 0)) return errorMessage;
  return player.advance(TIMEOUT_US, [POSITIONED, FAILURES]);
}

export function consumerActions(player: Player, state: State): Action[] {
  const [group, partition] = [state.groups[0], state.topics[0]?.partitions[0]];
  const offsets = group?.offsets[0];
  if (!group || !partition || !offsets) return [];
  const member = consumerOf(group, offsets);
  const action = (label: string, cmd: Command, effect: Filter, disabled?: string): Action => ({
    label,
    disabled,
    run: () => performAction(player, effect, cmd),
  });
  const count = group.commit === "manual" ? 1 : 5;
  const send = action(count > 1 ? `Send ${count}` : "Send", { type: "send", prod: PRODUCER, count }, RECORD_AVAILABLE);
  if (!member) return [send];
  const target = memberId(group, member);
  const crashOrRestart =
    member.state === "dead"
      ? action("Restart", { type: "heal", target }, POSITIONED)
      : action("Crash", { type: "fault", fault: "crash", target }, { kinds: ["consumer.stopped"] });
  if (group.commit !== "manual") return [send, crashOrRestart];

  const { position, committed } = offsets;
  const disabledIf = (condition: boolean, reason: string) =>
    position === null ? `${member.id} is not consuming. Restart it first.` : condition ? reason : undefined;
  const commit = action(
    "Commit",
    { type: "commit", target },
    { kinds: ["commit.stored"] },
    disabledIf(position === (committed ?? 0), "The position has not changed. Poll first."),
  );
  const isOpen = transactionOf(state, group, member)?.state === "Ongoing";
  // Wait for the output record's acknowledgement, so that it is in the log when the action ends.
  const processed: Filter = { kinds: ["producer.acked"], d: { prod: group.id } };
  return [
    send,
    {
      label: "Poll",
      disabled: disabledIf(position === partition.hw, "There are no new records. Send one first."),
      run() {
        // After a rewind, let the consumer's pending fetch complete first. Otherwise, the poll would time out.
        if ((position ?? 0) < offsets.delivered_to) void player.advance(FETCH_MAX_WAIT_US);
        return performAction(player, { kinds: ["consumer.polled"] }, { type: "poll", target, count: 1 });
      },
    },
    action(
      "Process",
      { type: "process", target, count: 1 },
      processed,
      disabledIf(position === 0, `${member.id} has no record to process. Poll first.`),
    ),
    ...(group.is_transactional
      ? [
          { ...commit, run: () => commitTransaction(player, target) },
          {
            label: "Abort",
            disabled: disabledIf(!isOpen, "No transaction is open. Process a record first."),
            run: () => abortTransaction(player, target),
          },
        ]
      : [commit]),
    crashOrRestart,
  ];
}

/** Returns a crash demonstration for each commit mode except "manual". Each starts and plays a new run. */
export function crashes(player: Player, isIdempotent?: boolean): Action[] {
  const commands = (crash_us: number) => [
    { at_us: 0.2 * SECOND, cmd: { type: "send", prod: PRODUCER, count: 8 } satisfies Command },
    { at_us: crash_us, cmd: CRASH },
    { at_us: crash_us + SECOND, cmd: RESTART },
  ];
  const crash = (commit: CommitMode, label: string, outcome: string, crash_us = 4.5 * SECOND): Action => ({
    label,
    note: `starts a new run: ${outcome}`,
    run: async () =>
      (await player.restart({ spec: specWith(commit, isIdempotent), commands: commands(crash_us) })) ?? player.play(),
  });
  return [
    crash("sync", "Crash before the commit", "records are redelivered"),
    crash("before", "Crash after an early commit", "records are never processed"),
    crash("auto", "Crash between two auto-commits", "records since the last commit are redelivered", 7.5 * SECOND),
    crash("background", "Crash after an auto-commit", "records queued for a worker thread are skipped"),
  ];
}
