import { consumerOf, memberId, transactionOf } from "../../cluster/entities";
import type { Command, State } from "../../contract";
import type { Action } from "../../controls/action";
import { faultMenu } from "../../panel/actions";
import { change } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { endsProcess } from "../../text/names";
import { PROCESSOR } from "./spec";

/** Returns the faults of the selected entity, or else the ways to interrupt the processor's transaction. */
export function faults(state: State, player: Player): Action[] {
  const processor = state.groups.find(({ id }) => id === PROCESSOR);
  const consumer = processor && consumerOf(processor);
  if (!processor || !consumer || player.selected.value) return faultMenu(state, player);
  const [target, transaction] = [memberId(processor, consumer), transactionOf(state, processor)];
  const action = (label: string, note: string, cmd: Command): Action => ({
    label,
    note,
    run: () => change(player, cmd),
  });
  const isHealthy = consumer.faults.length === 0;
  const isOpen = transaction?.state === "Ongoing";
  const areBrokersHealthy = state.brokers.every((broker) => broker.faults.length === 0);
  const actions = [
    !isHealthy &&
      action(
        consumer.faults.some(({ fault }) => endsProcess(fault)) ? "Restart invoicer" : "Recover invoicer",
        "uncommitted orders may be processed again",
        { type: "heal", target },
      ),
    isHealthy && action("Crash invoicer", "it stops without committing", { type: "fault", fault: "crash", target }),
    isHealthy && action("Freeze invoicer", "an open transaction times out", { type: "fault", fault: "freeze", target }),
    isHealthy &&
      isOpen &&
      action("Abort in the application", "invoicer rewinds to its committed offset", { type: "abort", target }),
    isOpen &&
      action("Abort as an operator", "the coordinator fences the producer", {
        type: "abort",
        target: `txn:${transaction.id}`,
      }),
    areBrokersHealthy &&
      transaction &&
      action("Crash the transaction coordinator", "another broker takes over", {
        type: "fault",
        fault: "crash",
        target: `txn-coordinator:${transaction.id}`,
      }),
    !areBrokersHealthy && action("Recover everything", "all faults end", { type: "heal", target: "cluster" }),
  ];
  return actions.flatMap((each) => each || []);
}
