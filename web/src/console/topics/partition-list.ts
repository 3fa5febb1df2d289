/** Lists partitions by topic, as in `orders (0, 2), payments (1)`. Returns null if there are none. */
export const listPartitions = (partitions: Record<string, number[]>): string | null =>
  Object.entries(partitions)
    .map(([topic, indexes]) => `${topic} (${indexes.join(", ")})`)
    .join(", ") || null;
