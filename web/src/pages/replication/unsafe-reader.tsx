// Shows what a consumer would read if brokers served records above the high watermark. No broker serves such records,
// so the page derives the result from the leaders' appends.

import type { Event, Partition } from "../../contract";
import { Facts, Section } from "../../panel/facts";
import { number } from "../../text/format";
import { ofKind } from "../../simulation/view";

/** The history query for the leaders' appends. Its limit is enough for the longest run of this scene. */
export const APPENDS = { list: [{ kinds: ["log.appended"] }], limit: 2000 };
const MAX_LISTED = 4;

interface Phantom {
  offset: number;
  epoch: number;
  /** The offset at which a later leader appended the record, if the producer retried it. */
  resentTo: number | undefined;
}

/** Returns the records that a leader appended but that are missing from a later leader's log. */
export function phantomsOf(partition: Partition, past: Event[]): Phantom[] {
  const appends = ofKind(past, "log.appended");
  // The start offset of each epoch. If the current leader has appended nothing, its epoch starts at its log end offset.
  const starts = new Map([
    [partition.epoch, partition.leo],
    ...appends.toReversed().map(({ d }) => [d.epoch, d.base] as const),
  ]);
  const stored = appends.flatMap(({ recs, d }) =>
    recs.map((rec, index) => ({ rec, offset: d.base + index, epoch: d.epoch })),
  );
  const hasVanished = (cell: (typeof stored)[number]) =>
    [...starts].some(([epoch, start]) => epoch > cell.epoch && start <= cell.offset);
  return stored.filter(hasVanished).map(({ rec, offset, epoch }) => ({
    offset,
    epoch,
    resentTo: stored.find((cell) => cell.rec === rec && !hasVanished(cell))?.offset,
  }));
}

export function UnsafeReader({ partition, past }: { partition: Partition; past: Event[] }) {
  const phantoms = phantomsOf(partition, past);
  return (
    <Section title="If consumers read up to the LEO">
      <p>Brokers never serve records above the high watermark. These numbers are derived from the leaders’ logs.</p>
      <Facts
        rows={[
          { name: "Above the high watermark now", value: partition.leo - partition.hw },
          {
            name: "Read, but not in the new leader’s log",
            value: phantoms.length,
            appearance: phantoms.length > 0 ? "bad" : undefined,
            testId: "phantoms",
          },
          ...phantoms.slice(-MAX_LISTED).map(({ offset, resentTo }) => ({
            name: `Offset ${number(offset)}`,
            value: resentTo === undefined ? "not in the log" : `retried, now at ${number(resentTo)}`,
          })),
        ]}
      />
    </Section>
  );
}
