import type { State } from "../contract";
import { number, SECOND } from "../text/format";
import { Facts, Section } from "./facts";

const RECENT_US = 30 * SECOND;
const MAX_SHOWN = 5;
/** Matches the start of each word in a metric name, which is where a long name may wrap. */
const WORD_START = /(?=[A-Z_])/;

/** Lists the metrics that changed recently, as monitoring would show them in a real cluster. */
export function Metrics({ state, t_us }: { state: State; t_us: number }) {
  const moved = state.metrics.filter(
    ({ moved_us, from, value }) => moved_us && t_us - moved_us < RECENT_US && from !== value,
  );
  if (moved.length === 0) return null;
  const newest = moved.toSorted((a, b) => (b.moved_us ?? 0) - (a.moved_us ?? 0)).slice(0, MAX_SHOWN);
  return (
    <Section title="Metrics to watch">
      <Facts
        rows={moved.map(
          (metric) =>
            newest.includes(metric) && {
              name: <code>{metric.id.split(WORD_START).flatMap((word) => [word, <wbr />])}</code>,
              value: `${number(metric.from)}\u00a0→\u00a0${number(metric.value)}`,
            },
        )}
      />
    </Section>
  );
}
