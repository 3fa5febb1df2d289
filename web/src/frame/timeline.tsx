import type { ComponentChildren } from "preact";
import type { Frame } from "../contract";
import { useWidth } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { textWidth } from "../marks/measure";
import { SECOND, seconds } from "../text/format";
import type { Player } from "../simulation/player";
import { GRID_US, linearScale, type TimeScale } from "./time-scale";

type Flag = Frame["flags"][number];

const KEY_SECONDS: Record<string, number> = {
  ArrowRight: 1,
  ArrowUp: 1,
  ArrowLeft: -1,
  ArrowDown: -1,
  PageUp: 10,
  PageDown: -10,
};
const NAMES_FROM_WIDTH = 600;

interface TimelineProps {
  player: Player;
  /** Default: proportional to time. */
  scale?: TimeScale;
  /** Buttons that are spread evenly over the track. */
  children?: ComponentChildren;
}

export function Timeline({ player, scale: customScale, children }: TimelineProps) {
  const [ref, width] = useWidth<HTMLDivElement>();
  const { t_us = 0, seq, recorded_us = 0, flags = [], fault_spans = [] } = player.view.value ?? {};
  const length_us = player.length_us.value;
  const scale = customScale ?? linearScale(length_us);
  const x = (at_us: number, seq?: number) => Math.round(scale.positionOf(at_us, seq) * width);
  const handle = player.seekTarget.value ?? { t_us, seq };
  const hasNames = width >= NAMES_FROM_WIDTH;
  const y = hasNames ? 28 : 16;
  const end = customScale ? "" : `${Math.round(length_us / SECOND)} s`;
  const drag = (event: PointerEvent) => {
    const slider = event.currentTarget as Element;
    if (event.type === "pointerdown" && event.button === 0) slider.setPointerCapture(event.pointerId);
    if (!slider.hasPointerCapture(event.pointerId)) return;
    const share = clamp((event.clientX - slider.getBoundingClientRect().left) / width, 0, 1);
    void player.seek(scale.timeAt(share));
  };
  const goTo = (flag: Flag) => (event: PointerEvent) => {
    event.stopPropagation();
    void player.seek(flag.t_us, flag.seq);
  };
  return (
    <div class="timeline" ref={ref}>
      <svg
        class="time"
        width="100%"
        height={y + (hasNames && !children ? 10 : 14)}
        role="slider"
        tabindex={0}
        aria-label="Time"
        aria-valuemin={0}
        aria-valuemax={length_us / SECOND}
        aria-valuenow={t_us / SECOND}
        aria-valuetext={`${seconds(t_us)} seconds`}
        onPointerDown={drag}
        onPointerMove={drag}
        onKeyDown={(event) => moveByKey(player, event)}
      >
        <line class="ahead" x2={width} y1={y} y2={y} />
        <line x2={x(t_us, seq)} y1={y} y2={y} />
        {fault_spans.map(({ from_us, until_us }) => (
          <line class="fault-span" x1={x(from_us)} x2={x(until_us ?? recorded_us)} y1={y} y2={y} />
        ))}
        {flags
          .toSorted((a, b) => Number(a.is_fault) - Number(b.is_fault))
          .map((flag) => (
            <line class={flag.is_fault ? "bad" : ""} x1={x(flag.t_us)} x2={x(flag.t_us)} y1={y - 10} y2={y} />
          ))}
        {hasNames &&
          named(merged(flags), x, width - textWidth(end)).map((flag) => (
            <text class={flag.is_fault ? "bad" : ""} x={x(flag.t_us)} y={13} onPointerDown={goTo(flag)}>
              {flag.text}
            </text>
          ))}
        {hasNames && (
          <text class="end" x={width} y={13}>
            {end}
          </text>
        )}
        <circle cx={x(handle.t_us, handle.seq)} cy={y} r={7} />
      </svg>
      {children}
    </div>
  );
}

function moveByKey(player: Player, event: KeyboardEvent) {
  const by = KEY_SECONDS[event.key];
  if (!by && event.key !== "Home" && event.key !== "End") return;
  event.preventDefault();
  player.pause();
  void (by ? player.advance(by * SECOND) : player.seek(event.key === "End" ? player.length_us.value : 0));
}

/** Merges simultaneous flags that differ only in a number, such as the crashes of three brokers. */
function merged(flags: Flag[]): Flag[] {
  const pattern = ({ text }: Flag) => text.replace(/\d+/, "");
  return flags.flatMap((flag) => {
    const alike = flags.filter(
      (other) => Math.abs(other.t_us - flag.t_us) < GRID_US && pattern(other) === pattern(flag),
    );
    if (alike[0] !== flag) return [];
    return alike.length > 1 ? { ...flag, text: `${flag.text} (+${alike.length - 1} more)` } : flag;
  });
}

/**
 * Returns the flags whose labels fit without overlapping. Faults take priority. Of two faults on the same entity, the
 * later one wins, as in the drawing. In all other cases the earlier flag wins, because it is usually the cause.
 */
function named(flags: Flag[], x: (t_us: number) => number, availableWidth: number): Flag[] {
  const right = (flag: Flag) => x(flag.t_us) + textWidth(flag.text) + 12;
  const subject = ({ text }: Flag) => /^\S+( \d+)?/.exec(text)?.[0];
  let placed: Flag[] = [];
  for (const flag of flags.toSorted((a, b) => Number(b.is_fault) - Number(a.is_fault))) {
    if (right(flag) > availableWidth) continue;
    const overlapped = placed.filter((other) => right(other) > x(flag.t_us) && right(flag) > x(other.t_us));
    if (overlapped.every((other) => flag.is_fault && subject(other) === subject(flag) && other.text !== flag.text))
      placed = [...placed.filter((other) => !overlapped.includes(other)), flag];
  }
  return placed;
}
