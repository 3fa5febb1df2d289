// Status helpers and captions for the replicas of a partition.

import { isCutOff, replicaLag, type TopicPartition } from "../cluster/entities";
import type { Broker, Cell, Event, Partition, Replica, State } from "../contract";
import { ofKind } from "../simulation/view";
import { number, SECOND } from "../text/format";

export const brokerOf = ({ brokers }: State, id: number | null) => brokers.find((broker) => broker.id === id);

export const leaderOf = ({ replicas, leader }: Partition) => replicas.find(({ id }) => id === leader);

/** Returns whether a broker was replaced as leader while it was isolated, and so has not learned of the election. */
export function isStaleLeader({ part, partition }: TopicPartition, broker: Broker | undefined, past: Event[]) {
  if (!broker?.is_running || broker.id === partition.leader) return false;
  const election = ofKind(past, "leader.elected").findLast(({ d }) => d.part === part && d.from === broker.id);
  const earlierFaults = broker.faults.filter(({ since_us }) => election && since_us <= election.t_us);
  return isCutOff(earlierFaults, "nodes", "controllers");
}

/** The base offsets of the leader's segments. */
export const segmentsOf = (partition: Partition) => leaderOf(partition)?.segments ?? [];

/** Returns the in-sync followers that the high watermark is waiting for. */
export const pendingReplicas = ({ replicas, isr, leader, hw, leo }: Partition) =>
  replicas.filter(
    (replica) => replica.id !== leader && isr.includes(replica.id) && hw < leo && (replica.leo ?? leo) <= hw,
  );

/** Returns how long an in-sync follower has been behind, or `null` if that time is within the normal fetch interval. */
export function behindFor(partition: Partition, replica: Replica, t_us: number): number | null {
  const behind_us = t_us - (replica.caught_up_us ?? t_us);
  return partition.isr.includes(replica.id) && replicaLag(partition, replica) > 0 && behind_us > 1.5 * SECOND
    ? behind_us
    : null;
}

const isLost = ({ lost }: Partition, cell: Cell) => lost.some(({ rec }) => rec === cell.rec);

/**
 * Returns the records at the end of a replica's log that are lost or exist on no other replica. Returns an empty list
 * for a running leader, because followers can still fetch its records.
 */
export function unreplicatedTail(partition: Partition, replica: Replica, broker?: Broker): Cell[] {
  if (partition.leader === replica.id && broker?.is_running) return [];
  const others = partition.replicas.filter((other) => other !== replica);
  const lacks = ({ leo, tail }: Replica, cell: Cell) =>
    (leo ?? Infinity) <= cell.offset ||
    tail.some(({ offset, epoch }) => offset === cell.offset && epoch !== cell.epoch);
  const first = replica.tail.findIndex(
    (cell) => isLost(partition, cell) || others.every((other) => lacks(other, cell)),
  );
  return first < 0 ? [] : replica.tail.slice(first);
}

export const hasLostDisk = (broker?: Broker) => Boolean(broker?.faults.some(({ fault }) => fault === "wipe"));

/**
 * Returns the offsets of a replica's records that exist on no other replica, or that were lost with its disk. Unlike
 * `unreplicatedTail`, the span can start before `tail`.
 */
export function unreplicatedSpan(partition: Partition, replica: Replica, broker?: Broker) {
  const cells = hasLostDisk(broker) ? partition.lost : unreplicatedTail(partition, replica, broker);
  const [first, last] = [cells[0], cells.at(-1)];
  if (!first || !last) return null;
  const othersEnd = Math.max(
    0,
    ...partition.replicas.map((other) => (other === replica ? 0 : (other.leo ?? Infinity))),
  );
  const lastLost = cells.findLast((cell) => isLost(partition, cell));
  const from = Math.min(first.offset, othersEnd);
  // Records from `from` to `lostTo` had been acknowledged.
  const lostTo = lastLost ? lastLost.offset + 1 : from;
  return { from, to: last.offset + 1, lostTo };
}

/** Returns alternative captions for a replica's role, longest first. */
export function roleCaptions(partition: Partition, replica: Replica): string[] {
  const behind = number(replicaLag(partition, replica));
  if (partition.leader === replica.id) return [`leader, epoch ${partition.epoch}`, "leader"];
  if (!partition.isr.includes(replica.id)) return ["out of sync"];
  return behind === "0" ? ["in-sync follower", "follower"] : [`follower, ${behind} behind`, `${behind} behind`];
}
