import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { timeOfDay } from "../format";

/** One line of a `Chart`. A null value is a gap. */
export interface Series {
  name: string;
  values: (number | null)[];
}

export interface ChartProps {
  title: string;
  /** Ascending Unix timestamps, one for each value of a series. */
  times_ms: number[];
  /** One or two series. The second is dashed. */
  series: Series[];
  format?(value: number): string;
  /** Places the ticks at powers of two, which are round numbers of KiB and MiB. */
  isBinary?: boolean;
}

const POWERS_OF_TWO = Array.from({ length: 50 }, (_, power) => 2 ** power);
const TIME_STEPS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 21_600].map((s) => s * 1000);

/** Creates an empty plot in the current theme. It follows the size of `box` until it is destroyed. */
export function createPlot(
  box: HTMLElement,
  { series, format = String, isBinary }: ChartProps,
  onHover: (index: number | null) => void,
): uPlot {
  const [ink, wash, pencil, line] = ["ink", "ink-wash", "pencil-2", "line"].map((token) => resolveColor(box, token));
  const axis = { stroke: pencil, font: `11px ${getComputedStyle(box).fontFamily}`, ticks: { show: false } };
  const size = () => ({ width: box.clientWidth, height: box.clientHeight });
  const resizes = new ResizeObserver(() => plot.setSize(size()));
  const options: uPlot.Options = {
    ...size(),
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { x: { time: false }, y: { range: (_plot, _min, max) => [0, Math.max(max * 1.15, 2)] } },
    axes: [
      {
        ...axis,
        size: 26,
        gap: 9,
        space: 72,
        grid: { show: false },
        incrs: TIME_STEPS_MS,
        values: (_plot, ticks, _axis, _space, step_ms) =>
          ticks.map((tick) => timeOfDay(tick).slice(0, step_ms < 60_000 ? 8 : 5)),
      },
      {
        ...axis,
        size: 64,
        space: 24,
        grid: { stroke: line, width: 1 },
        ...(isBinary && { incrs: POWERS_OF_TWO }),
        values: (_plot, ticks) => ticks.map((tick) => format(tick)),
      },
    ],
    series: [
      {},
      ...series.map((_, index) => ({
        width: 1.5,
        points: { show: false },
        ...(index === 0 ? { stroke: ink, fill: wash } : { stroke: pencil, dash: [4, 3] }),
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)], destroy: [() => resizes.disconnect()] },
  };
  const plot = new uPlot(options, [[], ...series.map(() => [])], box);
  resizes.observe(box);
  return plot;
}

/** A canvas cannot evaluate `light-dark()`, so the token is resolved through an element's computed style. */
function resolveColor(element: HTMLElement, token: string): string {
  element.style.color = `var(--${token})`;
  return getComputedStyle(element).color;
}
