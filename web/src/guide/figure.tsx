import type { ComponentChildren, ComponentType } from "preact";
import { useEffect, useId, useMemo, useRef, useState } from "preact/hooks";
import { IconButton } from "../controls/icon";
import { Setting } from "../controls/setting";

import { range } from "../marks/geometry";
import { clock } from "../words/format";
import { isPlaying, pointedAt, togglePlaying, useInView, usePlayback } from "./playback";
import { Recording } from "./recording";
import type { Beat, Moment, Script } from "./script";

export interface DrawingProps {
  moment: Moment;
  ink: string | null;
}

interface FigureProps {
  /** The spoken name. */
  name: string;
  script: Script;
  /** The part of the script to show. Default: all. */
  beats?: Beat[];
  drawing: ComponentType<DrawingProps>;
  /** The settings sentence. */
  children?: ComponentChildren;
}

/** The recording of a script. It begins when the element of `ref` comes into view. */
export function useRecording<E extends Element>(script: Script) {
  const recording = Recording.of(script);
  const [ref, isInView] = useInView<E>(0.01);
  useEffect(() => void (isInView && recording.begin()), [isInView, recording]);
  return [ref, recording] as const;
}

/** Stands where a recording has nothing to show yet. */
export function Awaited({ recording }: { recording: Recording }) {
  if (!recording.failure.value) return <span class="starting">Starting a small cluster.</span>;
  return (
    <span class="bad" role="alert">
      This figure cannot run. {recording.failure.value}{" "}
      <button class="link" onClick={() => recording.begin()}>
        Try again
      </button>
    </span>
  );
}

export function Figure({ name, script, beats = script.beats, drawing: Picture, children }: FigureProps) {
  const [ref, recording] = useRecording<HTMLElement>(script);
  const [pictureRef, isInView] = useInView<HTMLDivElement>(0.6);
  const steps = recording.steps.value.filter(({ beat }) => beats.includes(beat));
  const total = beats.filter(({ say }) => say).length;
  const { index, step, moment, show } = usePlayback(steps, total, isInView);
  // It outlasts a change of script, so that the figure keeps its height while another world runs.
  const newest = useRef(step);
  const last = (newest.current = steps.at(-1) ?? newest.current);
  const failure = recording.failure.value;
  return (
    <figure class="figure" ref={ref} aria-label={name} aria-busy={steps.length < total && !failure}>
      {children && <div class="rule">{children}</div>}
      <div class={last ? "picture" : "picture blank"} ref={pictureRef}>
        <div>{moment && <Picture moment={moment} ink={pointedAt.value ?? step?.ink ?? null} />}</div>
        <div class="spacer">{last && <Picture moment={last.moment} ink={null} />}</div>
      </div>
      <figcaption>
        <IconButton look="play" name={isPlaying.value ? "Pause" : "Play"} onClick={togglePlaying} />
        <p aria-live={isPlaying.value ? "off" : "polite"}>{step && !failure ? step.caption : <Awaited recording={recording} />}</p>
        <Dots total={total} index={index} onPick={show} />
        <span class="elapsed">{moment && clock(moment.t_us)}</span>
      </figcaption>
    </figure>
  );
}

/** Radio buttons are one tab stop, and arrows move among them. */
function Dots({ total, index, onPick }: { total: number; index: number; onPick(index: number): void }) {
  const group = useId();
  return (
    <div class="dots" role="radiogroup" aria-label="Steps">
      {range(0, total).map((at) => (
        <input
          type="radio"
          name={group}
          aria-label={`Step ${at + 1} of ${total}`}
          checked={at === index}
          onClick={() => onPick(at)}
          onKeyDown={playOnSpace}
        />
      ))}
    </div>
  );
}

function playOnSpace(event: KeyboardEvent) {
  if (event.key !== " ") return;
  event.preventDefault();
  togglePlaying();
}

interface VariedProps extends Pick<FigureProps, "name" | "drawing"> {
  /** Every value must give as many steps, since the figure stays at its step. */
  script(value: string): Script;
  setting: string;
  values: [string, ...string[]];
  rule(choice: ComponentChildren): ComponentChildren;
}

/** A figure with one setting. Another value runs another world. */
export function Varied({ script, setting, values, rule, ...figure }: VariedProps) {
  const [value, setValue] = useState(values[0]);
  return (
    <Figure {...figure} script={useMemo(() => script(value), [value])}>
      {rule(<Setting<string> name={setting} value={value} choices={values} onChange={setValue} />)}
    </Figure>
  );
}
