import { segmentsOf } from "../../closeups/replica-facts";
import { journeyOf } from "../../cluster/journey";
import { findPartition } from "../../cluster/things";
import { lastOf, type View } from "../../world/view";

export type Trip = ReturnType<typeof tripOf>;

/** What has become of the record that was sent last. */
export function tripOf({ rec, told, state }: View) {
  const journey = journeyOf(rec ?? 0, told);
  const { stored, request, acked, failed } = journey;
  const [serialized, partitioned, batched] = [
    lastOf(told, "producer.serialized"),
    lastOf(told, "producer.partitioned"),
    lastOf(told, "producer.batched"),
  ];
  const log = findPartition(state, partitioned?.d.part);
  const offset = stored ? stored.d.base + stored.recs.indexOf(journey.rec) : null;
  return {
    ...{ ...journey, serialized, partitioned, batched, log, offset },
    /** The base offset of the segment that has it. */
    segment: log && segmentsOf(log.partition).findLast((base) => offset !== null && base <= offset),
    isOpen: Boolean(request && !acked && !failed && !journey.isTurnedAway),
    /** How many of the six steps it has reached. */
    steps: [serialized, partitioned, batched, request, stored, journey.holders.size > 1].findLastIndex(Boolean) + 1,
  };
}
