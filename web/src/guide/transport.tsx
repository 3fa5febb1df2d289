import { useActionError } from "../controls/action";
import { IconButton } from "../controls/icon";
import { clamp, range } from "../marks/geometry";
import { IS_EMBEDDED } from "../shell/route";
import { writeLink } from "../simulation/permalink";
import { clock, SECOND } from "../text/format";
import type { Playback } from "./playback";

/** A drag that ends within this fraction of a step shows the step itself. */
const SNAP = 0.12;
/** The timeline of a live run grows in increments of this length. */
const LIVE_SPAN_US = 30 * SECOND;
const KEY_STEPS: Record<string, number> = {
  ArrowRight: 1,
  ArrowUp: 1,
  ArrowLeft: -1,
  ArrowDown: -1,
  Home: -Infinity,
  End: Infinity,
};

/** The row below a figure: play, the timeline, reset, and the link to the explorer. */
export function Transport({ playback }: { playback: Playback }) {
  const [attempt, errorMessage] = useActionError();
  const moment = playback.shown.value?.moment;
  const open = async () =>
    void window.open(await writeLink("explore/sandbox", playback.saved() ?? {}), IS_EMBEDDED ? "_blank" : "_self");
  return (
    <div class="figure-transport">
      <IconButton name={playback.isPlaying.value ? "Pause" : "Play"} onClick={() => playback.toggle()} />
      {playback.isLive.value ? <LiveTimeline playback={playback} /> : <StepTimeline playback={playback} />}
      <span class="elapsed">{moment && clock(moment.t_us)}</span>
      <button onClick={() => playback.reset()}>Reset</button>
      <button disabled={!moment} onClick={() => attempt(open)}>
        Open in the explorer
      </button>
      {errorMessage}
    </div>
  );
}

function StepTimeline({ playback }: { playback: Playback }) {
  const [{ total }, position] = [playback, playback.position.value];
  const seek = (to: number) => playback.seek(clamp(to, 0, total - 1));
  return (
    <Timeline
      name="Steps"
      value={position / total}
      text={`Step ${Math.floor(position) + 1} of ${total}`}
      marks={range(0, total).map((index) => ({ at: index / total }))}
      onDrag={(share) => {
        const to = share * total;
        seek(Math.abs(to - Math.round(to)) < SNAP ? Math.round(to) : to);
      }}
      onKey={(by) => seek(Math.floor(position) + by)}
      onSpace={() => playback.toggle()}
    />
  );
}

/** Covers the time since the run left its script, with a mark for each fault and election. */
function LiveTimeline({ playback }: { playback: Playback }) {
  const from_us = playback.origin.t_us;
  const { t_us = from_us, recorded_us = from_us, flags = [] } = playback.player.value?.view.value ?? {};
  const length_us = (Math.floor((recorded_us - from_us) / LIVE_SPAN_US) + 1) * LIVE_SPAN_US;
  const shareOf = (at_us: number) => (at_us - from_us) / length_us;
  const seek = (to_us: number) => playback.rewind(clamp(to_us, from_us, from_us + length_us));
  return (
    <Timeline
      name="Time"
      value={shareOf(t_us)}
      text={`${Math.floor(t_us / SECOND)} seconds`}
      marks={flags
        .filter((flag) => flag.t_us >= from_us)
        .map((flag) => ({ at: shareOf(flag.t_us), isFault: flag.is_fault }))}
      onDrag={(share) => seek(from_us + share * length_us)}
      onKey={(by) => seek(t_us + by * SECOND)}
      onSpace={() => playback.toggle()}
    />
  );
}

interface TimelineProps {
  name: string;
  /** From 0 to 1, like the positions of `marks` and the argument of `onDrag`. */
  value: number;
  text: string;
  marks: { at: number; isFault?: boolean }[];
  onDrag(value: number): void;
  /** Moves by a number of steps or seconds. */
  onKey(by: number): void;
  onSpace(): void;
}

function Timeline({ name, value, text, marks, onDrag, onKey, onSpace }: TimelineProps) {
  const percent = (share: number) => `${(100 * clamp(share, 0, 1)).toFixed(2)}%`;
  const onKeyDown = (event: KeyboardEvent) => {
    const by = KEY_STEPS[event.key];
    if (!by && event.key !== " ") return;
    event.preventDefault();
    if (by) onKey(by);
    else onSpace();
  };
  return (
    <div class="figure-timeline">
      <svg aria-hidden="true">
        <line class="ahead" x2="100%" />
        <line x2={percent(value)} />
        {marks.map(({ at, isFault }) => (
          <line class={isFault ? "bad" : ""} x1={percent(at)} x2={percent(at)} y1={isFault ? -9 : -5} y2={5} />
        ))}
        <circle cx={percent(value)} r={6} />
      </svg>
      <input
        type="range"
        min={0}
        max={1}
        step="any"
        value={value}
        aria-label={name}
        aria-valuetext={text}
        onInput={(event) => onDrag(event.currentTarget.valueAsNumber)}
        onKeyDown={onKeyDown}
      />
    </div>
  );
}
