import { useState } from "preact/hooks";
import type { Event } from "../contract";
import { Setting } from "../controls/setting";
import { count, number } from "../text/format";
import { ofKind, type View } from "../simulation/view";
import { Charts, type Chart } from "./charts";
import { Section } from "./facts";

interface Series {
  name: string;
  samples: Event[];
  /** The current lag, which may exceed every sample. */
  now?: number;
  /** The current time. The chart ends with `now` at this time, so that it shows the same lag as the drawing. */
  t_us?: number;
  isHighlighted: boolean;
}

const THRESHOLDS = [10, 30, 100].map((value) => ({ value, label: count(value, "record") }));
/**
 * The throughput caption shows the mean of this many one-second samples, because a single sample is too noisy to read.
 */
const MEAN_OF = 4;

/** Charts each group's lag and throughput. */
export function LagOfGroups({
  view: { state, pastEvents, t_us },
  length_us,
  hasThreshold,
}: {
  view: View;
  length_us: number;
  hasThreshold?: boolean;
}) {
  const [threshold, setThreshold] = useState(10);
  const samples = ofKind(pastEvents, "lag.sampled");
  const series = state.groups.map(({ id, lag }) => ({
    name: id,
    now: lag ?? undefined,
    t_us,
    samples: samples.filter(({ d }) => d.group === id),
    isHighlighted: state.narration?.highlight === `group:${id}`,
  }));
  return (
    <>
      <Section title="Lag over time">
        {hasThreshold && (
          <p>
            Alert if the lag exceeds{" "}
            <Setting<number> name="Lag threshold" value={threshold} choices={THRESHOLDS} onChange={setThreshold} />.
          </p>
        )}
        <LagCharts series={series} length_us={length_us} threshold={hasThreshold ? threshold : undefined} />
      </Section>
      <Section title="Throughput">
        <Charts measure="Throughput" charts={series.map(throughput)} min={5} length_us={length_us} />
      </Section>
    </>
  );
}

export function LagCharts({ series, ...scale }: { series: Series[]; length_us?: number; threshold?: number }) {
  const charts = series.map(({ name, isHighlighted, samples, now = 0, t_us }): Chart => {
    const lags = new Map<number, number>();
    for (const { t_us: at, d } of ofKind(samples, "lag.sampled")) lags.set(at, (lags.get(at) ?? 0) + d.lag);
    if (t_us !== undefined) lags.set(t_us, now);
    const isBad = now > (scale.threshold ?? Infinity);
    const caption = isBad ? `${number(now)}, above the threshold` : `peak ${number(Math.max(now, ...lags.values()))}`;
    return { name, caption, points: [...lags], isHighlighted, isBad };
  });
  return <Charts measure="Lag" charts={charts} min={10} {...scale} />;
}

function throughput({ name, isHighlighted, samples }: Series): Chart {
  // Skip samples where the counter has decreased. It resets when a group is removed and added again.
  const points: Chart["points"] = ofKind(samples, "lag.sampled").flatMap(({ t_us, d }, index, all) => {
    const before = all[index - 1]?.d.processed ?? Infinity;
    return before <= d.processed ? [[t_us, d.processed - before]] : [];
  });
  const mean = points.slice(-MEAN_OF).reduce((sum, [, value], _, last) => sum + value / last.length, 0);
  const span = Math.min(MEAN_OF, points.length);
  const caption = span > 0 ? `last ${span} s: ${number(mean)} per second` : "no samples yet";
  return { name, caption, points, isHighlighted };
}
