import { count } from "../../text/format";

/** Lists partitions by topic, as in `orders (0, 2), payments (1)`. Returns null if there are none. */
export const listPartitions = (partitions: Record<string, number[]>): string | null =>
  Object.entries(partitions)
    .map(([topic, indexes]) => `${topic} (${indexes.join(", ")})`)
    .join(", ") || null;

/** Like `listPartitions`, for a table's cell. Several topics are counted first, or shortened they would read as one. */
export function summarizePartitions(partitions: Record<string, number[]>): string | null {
  const topics = Object.keys(partitions).length;
  const list = listPartitions(partitions);
  return topics > 1 ? `${count(topics, "topic")}: ${list}` : list;
}
