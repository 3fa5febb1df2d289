// Shows where each offset is stored: the position in the consumer, the committed offset in the group coordinator.

import { LinkSwitch, PowerSwitch } from "../cluster/controls";
import { consumerOf, memberId, timeLeft, TRANSACTION_STATES, transactionOf } from "../cluster/entities";
import type { CommitMode, Group, GroupOffset, Member, Transaction } from "../contract";
import { BUTTON_PITCH, Controls } from "../marks/controls";
import { Selectable } from "../marks/drawing";
import { fit } from "../marks/measure";
import { MachineBox, Ring } from "../marks/shapes";
import { count, duration, number } from "../text/format";
import type { GlossaryTerm } from "../text/glossary";
import { Commits } from "./commits";
import type { CloseUpProps } from "./focus";
import { HeartbeatReceiver } from "./heartbeat-receiver";
import { coordinatorOf, memberCaptions, memberRing } from "./member-status";

interface OffsetHoldersProps extends CloseUpProps {
  group: Group;
  offsets: GroupOffset;
  width: number;
  /** Whether the group coordinator is to the right of the consumer. Otherwise it is below. */
  isWide: boolean;
}

const RING_X = 26;
const TEXT_X = RING_X + 16;
const BOX = { width: 250, height: 58 };
/** In the wide layout, the left edge of the group coordinator. */
const COORDINATOR_X = 430;

export const holdersHeight = (group: Group, isWide: boolean) => (isWide ? 92 : group.is_transactional ? 216 : 182);

/** Returns the paths of the consumer's requests, for holders drawn at `y`. The logs are at `inputY` and `outputY`. */
export function consumerPaths(isWide: boolean, y: number, inputY: number, outputY: number) {
  const x = BOX.width - 60;
  return {
    toInput: `M${x} ${y}V${inputY}`,
    fromInput: `M${x} ${inputY}V${y}`,
    toOutput: `M${x} ${y + BOX.height}V${outputY}`,
    toCoordinator: isWide ? `M${BOX.width} ${y + 40}H${COORDINATOR_X + TEXT_X}` : `M${RING_X} ${y + BOX.height}v54`,
    toTransactionCoordinator: `M${RING_X} ${y + BOX.height / 2}V${y + transactionY(isWide)}`,
  };
}

const transactionY = (isWide: boolean) => (isWide ? 78 : BOX.height + 142);

/** The call or config that commits offsets in each mode, and the resulting delivery guarantee. */
const COMMIT_LABELS: Record<CommitMode, [call: string, guarantee: string]> = {
  manual: ["commitSync()", "at-least-once if after processing"],
  sync: ["commitSync() after processing", "at-least-once"],
  before: ["commitSync() before processing", "at-most-once"],
  auto: ["enable.auto.commit=true", "at-least-once"],
  background: ["enable.auto.commit=true", "may skip or repeat records"],
};
const TRANSACTION_LABELS = ["sendOffsetsToTransaction()", "exactly-once within Kafka"] as const;
const GUARANTEE_TERMS: Record<string, GlossaryTerm> = {
  "at-least-once": "At-least-once",
  "at-least-once if after processing": "At-least-once",
  "at-most-once": "At-most-once",
};

export function OffsetHolders(props: OffsetHoldersProps) {
  const { state, group, offsets, highlight, passed, width, isWide } = props;
  const member = consumerOf(group, offsets);
  const transaction = group.is_transactional && transactionOf(state, group, member);
  const [x, y] = isWide ? [COORDINATOR_X, 0] : [0, BOX.height + 44];
  return (
    <>
      {member && <Consumer {...props} member={member} width={isWide ? BOX.width : width} />}
      {member && <CommitArrow group={group} isWide={isWide} />}
      <g transform={`translate(${x} ${y})`}>
        <HeartbeatReceiver {...coordinatorOf(group, highlight)} rings={[]} x={RING_X} y={10} width={width - x} />
        <Commits
          group={group}
          partition={offsets.id}
          passed={passed}
          x={TEXT_X}
          y={26}
          availableWidth={width - x - TEXT_X}
          senderY={BOX.height / 2 - y}
        />
      </g>
      {transaction && (
        <HeartbeatReceiver
          id={`txn:${transaction.id}`}
          name="Transaction coordinator"
          words={transactionCaptions(transaction, props.t_us)}
          rings={[]}
          x={RING_X}
          y={transactionY(isWide)}
          width={isWide ? COORDINATOR_X + TEXT_X - 12 : width}
          isDown={transaction.coordinator === null}
          isHighlighted={transaction.state === "Ongoing" || highlight === `txn:${transaction.id}`}
        />
      )}
    </>
  );
}

function transactionCaptions(transaction: Transaction, t_us: number): string[] {
  const { coordinator, state, timeout_us } = transaction;
  if (coordinator === null) return ["unavailable"];
  if (state === "Ongoing") return [`open, times out in ${duration(timeLeft(transaction, t_us) ?? timeout_us)}`, "open"];
  if (state === "Empty") return ["no open transaction", "none open"];
  const caption = TRANSACTION_STATES[state];
  return state.startsWith("Complete") ? [`last transaction ${caption}`, caption] : [caption];
}

function CommitArrow({ group: { commit, is_transactional, skipped }, isWide }: { group: Group; isWide: boolean }) {
  if (commit === null) return null;
  const [call, promised] = is_transactional ? TRANSACTION_LABELS : COMMIT_LABELS[commit];
  // The user can commit early by hand, or change the mode after a loss.
  const isBroken = skipped > 0 && GUARANTEE_TERMS[promised] === "At-least-once";
  const guarantee = isBroken ? `an early commit skipped ${count(skipped, "record")}` : promised;
  const [from, to] = [BOX.width + 6, COORDINATOR_X + TEXT_X - 8];
  const label = isWide ? { class: "mid", x: (from + to) / 2 } : { x: TEXT_X };
  const word = is_transactional ? "Exactly-once" : call.startsWith("commitSync") ? "Manual commit" : "Auto-commit";
  return (
    <g data-word={word}>
      <path
        class="mark"
        d={isWide ? `M${from} 40H${to}m-6-4 6 4-6 4` : `M${RING_X} ${BOX.height + 4}v36m-4-6 4 6 4-6`}
      />
      <text {...label} y={isWide ? 33 : BOX.height + 18}>
        <tspan class="on-light">{call}</tspan>
      </text>
      <text {...label} y={isWide ? 56 : BOX.height + 34} data-word={GUARANTEE_TERMS[guarantee]} data-testid="guarantee">
        {guarantee}
      </text>
    </g>
  );
}

function Consumer({ group, offsets, member, t_us, width }: OffsetHoldersProps & { member: Member }) {
  const box = { x: 0, y: 0, width, height: BOX.height };
  const subject = { target: memberId(group, member), faults: member.faults };
  const status = memberCaptions(member, t_us);
  const last = offsets.last_processed;
  const progress = last === null ? "no record processed" : `last processed offset ${number(last)}`;
  const words = member.state === "active" && !status.isFaulty ? [progress] : status.words;
  const names = [`Consumer ${member.id} of ${group.id}`, `${member.id} of ${group.id}`];
  return (
    <>
      <MachineBox kind="consumer" {...box} isDown={member.state === "dead"} />
      <Selectable id={subject.target} label={`${names[1]}, ${words[0] ?? progress}`} box={box}>
        <Ring x={RING_X} y={BOX.height / 2} left={memberRing(group, member, t_us)} />
        <text class="name" x={TEXT_X} y={26}>
          {fit(names, width - TEXT_X - 30, "name")}
        </text>
        <text class={status.isFaulty ? "bad" : undefined} x={TEXT_X} y={44}>
          {fit(words, width - TEXT_X - 30)}
        </text>
      </Selectable>
      <Controls>
        <PowerSwitch {...subject} kind="consumerPower" x={width - 16} y={16} />
        <LinkSwitch {...subject} fault="cut" x={width - 16} y={16 + BUTTON_PITCH} />
      </Controls>
    </>
  );
}
