// The captions of the introduction's figures. Each is derived from the state, so it holds whatever the reader has done,
// and each uses only the terms that the text above its figure has explained.

import type { Broker, Member, Producer, State } from "../../../contract";
import type { Moment } from "../../../guide/script";
import { lastOf } from "../../../simulation/view";
import { capitalize, count, list, SECOND, spelledCount, spellOut } from "../../../text/format";
import { brokerNames } from "../../../text/names";

export const isOff = ({ state }: Member) => state === "dead";

/** The only faults in these figures come from the power switches. */
export const isBrokerOff = ({ is_running, faults }: Broker) => !is_running || faults.length > 0;

/** Returns the number of records that a producer holds, once the oldest of them is overdue. */
export const stuckIn = ({ batches }: Producer, t_us: number) =>
  batches.some(({ opened_us }) => t_us - opened_us > SECOND / 2) ? batches.flatMap(({ recs }) => recs).length : 0;

const offBrokers = ({ brokers }: State) => brokers.filter(isBrokerOff).map(({ id }) => id);
const areOff = (ids: number[]) => `${brokerNames(ids)} ${ids.length > 1 ? "are" : "is"} off`;
const partitions = (ids: number[]) => list(ids.map((id) => `P${id}`));

export function log({ partition }: Moment): string {
  const { leo } = partition(0);
  return `The log holds ${spelledCount(leo, "record")}. The next one will be number ${leo}.`;
}

export function readers({ state }: Moment): string {
  return state.groups
    .map(({ id, members, lag }) => {
      if (members.every(isOff)) return `${id} is off, and the log keeps its ${count(lag ?? 0, "unread record")}.`;
      return (lag ?? 0) > 2 ? `${id} is catching up.` : `${id} reads records as they arrive.`;
    })
    .join(" Meanwhile, ")
    .replace(/^/, "The consumer ");
}

export function load({ state, group }: Moment): string {
  const [rate, { process_us, lag }] = [state.producers[0]?.rate ?? 0, group("billing")];
  const capacity = Math.round(SECOND / (process_us ?? SECOND));
  const outcome = rate > capacity ? "The lag keeps growing." : (lag ?? 0) > 2 ? "It is catching up." : "It keeps up.";
  return `The shop takes about ${count(rate, "order")} per second, and billing can handle ${capacity}. ${outcome}`;
}

export function order({ group }: Moment): string {
  const { out_of_order } = group("billing");
  return out_of_order > 0
    ? `Billing has handled ${count(out_of_order, "order")} too late: after a newer order from the same shopper.`
    : "Billing has handled each shopper’s orders in the sequence in which they were placed.";
}

export function outage({ state }: Moment): string {
  const off = offBrokers(state);
  const lost = (state.topics[0]?.partitions ?? []).filter(({ replicas }) =>
    replicas.every(({ id }) => off.includes(id)),
  );
  if (off.length === 0) return "All three brokers are on, and each has the records that were on its disk.";
  return `${areOff(off)}, so ${partitions(lost.map(({ id }) => id))} can be neither written nor read.`;
}

export function replication({ state, partition }: Moment): string {
  const { leader, leo, hw, replicas } = partition(0);
  const off = offBrokers(state);
  if (leader === null || off.includes(leader))
    return "The leader is off. No follower takes its place, so new records wait in the producer.";
  if (leo === hw)
    return `All three replicas have the same ${spelledCount(leo, "record")}, and consumers may read them.`;
  const lacking = replicas.filter((replica) => (replica.leo ?? 0) < leo).map(({ id }) => id);
  return lacking.length > 0
    ? `The leader has offset ${leo - 1}, and waits for ${brokerNames(lacking)} to fetch it.`
    : `Every replica has offset ${leo - 1}, so the leader can send the ack.`;
}

export function failover({ state, partition, pastEvents }: Moment): string {
  const { leader, isr } = partition(0);
  const unnoticed = offBrokers(state).filter((id) => isr.includes(id));
  if (leader === null)
    return "No broker that is sure to have every acknowledged record is available, so there is no leader.";
  if (unnoticed.length > 0)
    return `${areOff(unnoticed)}, but the controller does not know yet. New records wait until the ring is empty.`;
  const election = lastOf(pastEvents, "leader.elected");
  const who = election ? `The controller elected Broker ${leader} as the leader.` : `Broker ${leader} is the leader.`;
  const lost = spelledCount(state.ledger.lost_acked, "acknowledged record has", "acknowledged records have");
  return `${who} The ISR has ${spelledCount(isr.length, "replica")}, and ${lost} been lost.`;
}

export function abandoned({ group }: Moment): string {
  const off = group("billing").members.filter(isOff);
  if (off.length === 0) return "All three consumers are on, and each reads its own partition.";
  const unread = group("billing").offsets.filter(({ last_owner }) => off.some(({ id }) => id === last_owner));
  return `Nobody reads ${partitions(unread.map(({ id }) => id))}, and no other consumer takes over.`;
}

export function group({ group }: Moment): string {
  const { members, offsets, rebalance, idle } = group("billing");
  const running = members.filter((member) => !isOff(member));
  const unnoticed = members.filter((member) => isOff(member) && offsets.some(({ owner }) => owner === member.id));
  if (running.length === 0) return "No consumer is running. The records wait in their partitions.";
  if (unnoticed.length > 0)
    return `The heartbeats of ${list(unnoticed.map(({ id }) => id))} have stopped. The group waits for an empty ring.`;
  if (rebalance?.ended_us === null) return "The group is rebalancing: it divides the partitions among its consumers.";
  const sharing = `${capitalize(spelledCount(running.length, "consumer reads", "consumers share"))} three partitions.`;
  return idle > 0 ? `${sharing} That leaves ${spellOut(idle)} with nothing to do.` : sharing;
}
