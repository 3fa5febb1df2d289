import { segmentsOf } from "../../closeups/replica-status";
import { journeyOf } from "../../cluster/journey";
import { findPartition } from "../../cluster/entities";
import { lastOf, type View } from "../../simulation/view";

export type RecordProgress = ReturnType<typeof recordProgressOf>;

export const SCHEMA_EVENTS = [
  "schema.requested",
  "schema.registered",
  "schema.rejected",
  "schema.resolved",
  "schema.unavailable",
] as const;

/** Returns the progress of the most recently sent record. */
export function recordProgressOf({ rec, tracked, state, pastEvents }: View) {
  const journey = journeyOf(rec ?? 0, tracked);
  const { sent, stored, request, acked, failed } = journey;
  const [serialized, partitioned, batched] = [
    lastOf(tracked, "producer.serialized"),
    lastOf(tracked, "producer.partitioned"),
    lastOf(tracked, "producer.batched"),
  ];
  const log = findPartition(state, partitioned?.d.part);
  const offset = stored ? stored.d.base + stored.recs.indexOf(journey.rec) : null;
  const sinceSend = pastEvents.filter(({ t_us }) => sent && t_us >= sent.t_us);
  const versions = state.registry?.subjects.flatMap(({ versions }) => versions);
  return {
    ...{ ...journey, serialized, partitioned, batched, log, offset },
    /** The latest step of the serializer's request to the Schema Registry. Absent if the record needed no request. */
    lookup: lastOf(sinceSend, ...SCHEMA_EVENTS),
    /** The schema version with which the value was serialized. */
    version: versions?.find(({ id }) => id === serialized?.d.schema_id),
    /** The serializer's error, if it rejected the record. */
    rejection: failed && failed.d.batch === null && !partitioned ? failed : undefined,
    /** The base offset of the segment that contains the record. */
    segment: log && segmentsOf(log.partition).findLast((base) => offset !== null && base <= offset),
    isOpen: Boolean(request && !acked && !failed && !journey.isAwaitingRetry),
    /** How many of the six `STAGES` the record has reached. */
    stages: [sent, partitioned, batched, request, stored, journey.holders.size > 1].findLastIndex(Boolean) + 1,
  };
}
