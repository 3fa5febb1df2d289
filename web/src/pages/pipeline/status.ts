// Status helpers for the records and clients of a pipeline.

import type { TopicPartition } from "../../cluster/entities";
import type { Cell, Event, Group, Member, OrderSchema, Partition, State } from "../../contract";
import { isMarker } from "../../marks/transaction";
import { ofKind } from "../../simulation/view";
import { count, SECOND } from "../../text/format";
import { faultCaption } from "../../text/names";

const FAILURE_SHOWN_US = SECOND;

/** Returns the topics that a group writes to. */
export const outputsOf = ({ output, dead_letters }: Group) => [output, dead_letters].flatMap((id) => id ?? []);

export const readsCommitted = ({ config }: Group) => config["isolation.level"] === "read_committed";

/** Returns the leader's latest cells, or those of the longest replica if the partition is offline. */
export function tailOf({ replicas, leader }: Partition): Cell[] {
  const longest = replicas.toSorted((a, b) => (b.leo ?? 0) - (a.leo ?? 0))[0];
  return (replicas.find(({ id }) => id === leader) ?? longest)?.tail ?? [];
}

export const isTransactional = ({ groups }: State, { topic, partition }: TopicPartition) =>
  groups.some((group) => group.is_transactional && group.output === topic.id) ||
  tailOf(partition).some(({ txn }) => txn);

/** Returns the records of the log's latest transaction, and its marker if it has ended. */
export function latestTransaction(partition: Partition): Cell[] {
  const cells = tailOf(partition).filter(({ txn }) => txn);
  return cells.slice(cells.slice(0, -1).findLastIndex(({ txn }) => isMarker(txn)) + 1);
}

/** Whether the group's consumer has received this record. */
export function hasReceived(group: Group, cell: Cell): boolean {
  const isHidden = isMarker(cell.txn) || (cell.txn === "aborted" && readsCommitted(group));
  return !isHidden && cell.offset < (group.offsets[0]?.delivered_to ?? 0);
}

/**
 * Whether the record repeats one that the group has received. For a `read_uncommitted` group, the earlier record can be
 * an aborted one.
 */
export function isDuplicateFor(group: Group, cell: Cell, tail: Cell[]): boolean {
  const isAbortedOriginal = ({ txn, key, offset }: Cell) =>
    txn === "aborted" && key === cell.key && offset < cell.offset;
  const hasReadTwice = !readsCommitted(group) && group.applied_twice + group.absorbed > 0;
  return cell.is_duplicate === true || (hasReadTwice && cell.txn !== undefined && tail.some(isAbortedOriginal));
}

export const isUnreadableFor = (group: Group, cell: Cell) =>
  cell.offset === group.offsets[0]?.poisoned || (group.schema !== null && cell.schema_id === undefined);

/** Returns the caption for a consumer that is not processing, or `null` if it is healthy. */
export function consumerProblem(group: Group, member: Member, t_us: number, past: Event[]): string | null {
  const fault = faultCaption(member.faults, t_us);
  if (fault) return fault;
  const failure = ofKind(past, "txn.failed").findLast(({ d }) => d.group === group.id && d.member === member.id);
  if (failure && t_us - failure.t_us < FAILURE_SHOWN_US) return failure.d.code;
  if (member.error === "REGISTRY_UNAVAILABLE") return "Schema Registry unavailable";
  if (member.error === "DESERIALIZATION_ERROR" && group.on_error === "crash")
    return group.deserialization_errors > 1
      ? `crash loop, ${count(group.deserialization_errors, "attempt")}`
      : "crashed";
  return member.state === "out" ? "not in the group" : null;
}

/** Returns the version under which a schema is registered for a topic. */
export const versionOf = ({ registry }: State, topic: string, schema: OrderSchema) =>
  registry?.subjects.find(({ id }) => id === `${topic}-value`)?.versions.find((each) => each.schema === schema);
