import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { isDark, isUtc } from "../../shell/preferences";
import { compact, timeOfDay, zoneName } from "../format";
import { chartPlaceholder } from "./chart-placeholder";
import type { ChartProps } from "./plot";

/** A time series chart. Its legend shows the values under the pointer, or else the latest ones. */
export function Chart(props: ChartProps) {
  const { title, times_ms, series, format = compact } = props;
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot | null>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  const [hasFailed, setFailed] = useState(false);
  const placeholder = chartPlaceholder(times_ms, series);
  const hasLine = placeholder === null;
  useEffect(() => {
    if (!hasLine) return;
    // Load the chart library lazily, because it is larger than the rest of the page.
    const created = import("./plot").then(
      ({ createPlot }) => box.current && createPlot(box.current, { ...props, format }, setHovered),
      () => (setFailed(true), null),
    );
    void created.then(setPlot);
    return () => void created.then((plot) => plot?.destroy());
  }, [isDark.value, isUtc.value, title, series.length, hasLine]);
  useEffect(() => plot?.setData([times_ms, ...series.map(({ values }) => values)]), [plot, times_ms, series]);
  return (
    <figure class="time-chart" aria-label={title}>
      <figcaption>
        <b>{title}</b>
        {hovered !== null && <time>{timeOfDay(times_ms[hovered])}</time>}
        {series.map(({ name, values }) => {
          const value = values.at(hovered ?? -1);
          return (
            <span>
              {name} <b>{value == null ? "—" : format(value)}</b>
            </span>
          );
        })}
      </figcaption>
      <div ref={box} aria-hidden="true" />
      {hasLine && <small title="Time zone">{zoneName(times_ms.at(-1))}</small>}
      {placeholder && <p>{placeholder}</p>}
      {hasFailed && <p>The chart did not load. Reload the page.</p>}
    </figure>
  );
}
