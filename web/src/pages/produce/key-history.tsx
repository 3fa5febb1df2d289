import type { Part } from "../../contract";
import { Facts, Section } from "../../panel/facts";
import { number } from "../../text/format";
import { partName } from "../../text/names";
import { ofKind, type View } from "../../simulation/view";

/** The history query that `historyOf` requires. */
export const SENDS_AND_APPENDS = { list: [{ kinds: ["producer.send", "log.appended"] }], limit: 1000 };
const OFFSETS_SHOWN = 6;

/** Returns the offsets of recent records with `key` in each partition, oldest first. */
export function historyOf({ pastEvents }: View, key?: string | null): Map<Part, number[]> {
  const ofKey = new Set(
    ofKind(pastEvents, "producer.send").flatMap(({ d, recs }) => (key && d.key === key ? recs : [])),
  );
  const history = new Map<Part, number[]>();
  for (const { d, recs } of ofKind(pastEvents, "log.appended")) {
    const offsets = recs.flatMap((rec, index) => (ofKey.has(rec) ? d.base + index : []));
    if (offsets.length > 0) history.set(d.part, [...(history.get(d.part) ?? []), ...offsets]);
  }
  return history;
}

export function KeyHistory({ history }: { history: Map<Part, number[]> }) {
  if (history.size === 0) return null;
  const rows = [...history].map(([part, offsets]) => ({
    name: partName(part),
    value: `${offsets.length > 1 ? "offsets" : "offset"} ${offsets.length > OFFSETS_SHOWN ? "… " : ""}${offsets.slice(-OFFSETS_SHOWN).map(number).join(", ")}`,
  }));
  return (
    <Section title="Records with this key">
      <Facts rows={rows} />
      <p>
        {history.size > 1
          ? "Order is guaranteed only within a partition, so a later record may be read first."
          : "They are in one partition, so consumers read them in this order."}
      </p>
    </Section>
  );
}
