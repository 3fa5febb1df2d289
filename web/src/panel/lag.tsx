import type { Event } from "../contract";
import { Sized } from "../marks/drawing";
import { fit, textWidth } from "../marks/measure";
import { Section } from "./facts";
import { number } from "../words/format";
import { ofKind, type View } from "../world/view";

interface Series {
  name: string;
  samples: Event[];
  /** The lag at this moment, which may be above every sample. */
  now?: number;
  isInk: boolean;
}

const [TOP, BASE] = [26, 62];

export function LagOfGroups({ view: { state, recalled }, length_us }: { view: View; length_us: number }) {
  const samples = ofKind(recalled, "lag.sampled");
  const series = state.groups.map(({ id, lag }) => ({
    name: id,
    now: lag,
    samples: samples.filter(({ d }) => d.group === id),
    isInk: state.story?.ink === `group:${id}`,
  }));
  return (
    <Section title="Lag over time">
      <LagCharts series={series} length_us={length_us} />
    </Section>
  );
}

/** A small chart for each series, all on one scale, so that their areas can be compared. */
export function LagCharts({ series, length_us }: { series: Series[]; length_us?: number }) {
  const charts = series.map(({ samples, now = 0, ...rest }) => {
    const lags = new Map<number, number>();
    for (const { t_us, d } of ofKind(samples, "lag.sampled")) lags.set(t_us, (lags.get(t_us) ?? 0) + d.lag);
    return { ...rest, lags, peak: Math.max(now, ...lags.values()) };
  });
  // A lag of one or two records is noise, and must not fill the chart.
  const highest = Math.max(10, ...charts.map(({ peak }) => peak));
  const end_us = length_us ?? Math.max(1, ...charts.flatMap(({ lags }) => [...lags.keys()]));
  return (
    <Sized>
      {(width) =>
        charts.map(({ name, isInk, lags, peak }) => {
          const points = [...lags].map(([t_us, lag]) => [
            Math.round((t_us / end_us) * width),
            (BASE - (lag / highest) * (BASE - TOP)).toFixed(1),
          ]);
          const caption = `at most ${number(peak)}`;
          return (
            <svg class="drawing" width={width} height={BASE + 4} role="img" aria-label={`Lag of ${name}, ${caption}`}>
              <text class={isInk ? "label strong now" : "label"} y={19}>
                {fit(name, width - textWidth(caption) - 8, "strong")}
              </text>
              <text class="end" x={width} y={19}>
                {caption}
              </text>
              <path class="thread" d={`M0 ${BASE + 0.5}H${width}`} />
              {points[0] && <path class={isInk ? "told-fill" : "lag"} d={`M${points[0][0]} ${BASE}L${points.join(" ")}V${BASE}z`} />}
            </svg>
          );
        })
      }
    </Sized>
  );
}
