import type { ComponentChildren } from "preact";
import type { Frame } from "../contract";
import { useWidth } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { textWidth } from "../marks/measure";
import { SECOND } from "../text/format";
import { GRID_US, type TimeScale } from "./time-scale";

type Flag = Frame["flags"][number];

const NAMES_FROM_WIDTH = 600;

interface Position {
  t_us: number;
  seq?: number;
}

interface TrackProps {
  scale: TimeScale;
  length_us: number;
  position: Position;
  /** The position in words, for screen readers. */
  positionText: string;
  /** Where the handle is while a seek is pending. */
  target?: Position | null;
  flags: Flag[];
  faultSpans?: { from_us: number; until_us: number }[];
  /** The label at the right end. */
  end: string;
  /** `seq` is that of a flag, if the user chose one. */
  onSeek(t_us: number, seq?: number): unknown;
  onKeyDown(event: KeyboardEvent): void;
  children?: ComponentChildren;
}

/** A time slider with labeled flags. It needs no player, so the live page uses it too. */
export function Track(props: TrackProps) {
  const { scale, length_us, position, flags, faultSpans = [], end, onSeek, children } = props;
  const { t_us, seq } = position;
  const [ref, width] = useWidth<HTMLDivElement>();
  const x = (at_us: number, seq?: number) => Math.round(scale.positionOf(at_us, seq) * width);
  const handle = props.target ?? position;
  const hasNames = width >= NAMES_FROM_WIDTH;
  const y = hasNames ? 28 : 16;
  const drag = (event: PointerEvent) => {
    const slider = event.currentTarget as Element;
    if (event.type === "pointerdown" && event.button === 0) slider.setPointerCapture(event.pointerId);
    if (!slider.hasPointerCapture(event.pointerId)) return;
    const share = clamp((event.clientX - slider.getBoundingClientRect().left) / width, 0, 1);
    onSeek(scale.timeAt(share));
  };
  const goTo = (flag: Flag) => (event: PointerEvent) => {
    event.stopPropagation();
    onSeek(flag.t_us, flag.seq);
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
        aria-valuetext={props.positionText}
        onPointerDown={drag}
        onPointerMove={drag}
        onKeyDown={props.onKeyDown}
      >
        <line class="ahead" x2={width} y1={y} y2={y} />
        <line x2={x(t_us, seq)} y1={y} y2={y} />
        {faultSpans.map(({ from_us, until_us }) => (
          <line class="fault-span" x1={x(from_us)} x2={x(until_us)} y1={y} y2={y} />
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
