import type { ComponentChildren, ComponentType } from "preact";
import { useEffect, useId, useMemo, useRef, useState } from "preact/hooks";
import { IconButton } from "../controls/icon";
import { Setting } from "../controls/setting";

import { range } from "../marks/geometry";
import { clock } from "../text/format";
import { isPlaying, hovered, togglePlaying, useInView, usePlayback } from "./playback";
import { Recording } from "./recording";
import type { NarrationStep, Moment, Script } from "./script";

export interface DrawingProps {
  moment: Moment;
  highlight: string | null;
}

interface FigureProps {
  /** The accessible name. */
  name: string;
  script: Script;
  /** The steps of the script to show. Default: all. */
  narrationSteps?: NarrationStep[];
  drawing: ComponentType<DrawingProps>;
  /** The sentence that describes the figure's settings and lets the user change them. */
  children?: ComponentChildren;
}

/** Returns a script's recording, which starts when the element attached to `ref` scrolls into view. */
export function useRecording<E extends Element>(script: Script) {
  const recording = Recording.of(script);
  const [ref, isInView] = useInView<E>(0.01);
  useEffect(() => void (isInView && recording.begin()), [isInView, recording]);
  return [ref, recording] as const;
}

/** Shows the loading or error state of a recording. */
export function RecordingStatus({ recording }: { recording: Recording }) {
  if (!recording.failure.value) return <span class="starting">Starting a simulated cluster.</span>;
  return (
    <span class="bad" role="alert">
      This figure cannot run. {recording.failure.value}{" "}
      <button class="link" onClick={() => recording.begin()}>
        Try again
      </button>
    </span>
  );
}

export function Figure({
  name,
  script,
  narrationSteps = script.narrationSteps,
  drawing: Picture,
  children,
}: FigureProps) {
  const [ref, recording] = useRecording<HTMLElement>(script);
  const [pictureRef, isInView] = useInView<HTMLDivElement>(0.6);
  const steps = recording.steps.value.filter(({ narrationStep }) => narrationSteps.includes(narrationStep));
  const total = narrationSteps.filter(({ text }) => text).length;
  const { index, step, moment, show } = usePlayback(steps, total, isInView);
  // Remember the last step across script changes, so that the figure keeps its height while a new script is recorded.
  const newest = useRef(step);
  const last = (newest.current = steps.at(-1) ?? newest.current);
  const failure = recording.failure.value;
  return (
    <figure class="figure" ref={ref} aria-label={name} aria-busy={steps.length < total && !failure}>
      {children && <div class="rule">{children}</div>}
      <div class={last ? "picture" : "picture blank"} ref={pictureRef}>
        <div>{moment && <Picture moment={moment} highlight={hovered.value ?? step?.highlight ?? null} />}</div>
        <div class="spacer">{last && <Picture moment={last.moment} highlight={null} />}</div>
      </div>
      <figcaption>
        <IconButton appearance="play" name={isPlaying.value ? "Pause" : "Play"} onClick={togglePlaying} />
        <p aria-live={isPlaying.value ? "off" : "polite"}>
          {step && !failure ? step.caption : <RecordingStatus recording={recording} />}
        </p>
        <Dots total={total} index={index} onSelect={show} />
        <span class="elapsed">{moment && clock(moment.t_us)}</span>
      </figcaption>
    </figure>
  );
}

/** The step selector. Radio buttons provide a single tab stop and arrow key navigation. */
function Dots({ total, index, onSelect }: { total: number; index: number; onSelect(index: number): void }) {
  const group = useId();
  return (
    <div class="dots" role="radiogroup" aria-label="Steps">
      {range(0, total).map((at) => (
        <input
          type="radio"
          name={group}
          aria-label={`Step ${at + 1} of ${total}`}
          checked={at === index}
          onClick={() => onSelect(at)}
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

interface FigureWithSettingProps extends Pick<FigureProps, "name" | "drawing"> {
  /** Must return the same number of steps for every value, because the figure stays on its current step. */
  script(value: string): Script;
  setting: string;
  values: [string, ...string[]];
  rule(choice: ComponentChildren): ComponentChildren;
}

/** A figure with one setting. Changing the setting runs a new simulation. */
export function FigureWithSetting({ script, setting, values, rule, ...figure }: FigureWithSettingProps) {
  const [value, setValue] = useState(values[0]);
  return (
    <Figure {...figure} script={useMemo(() => script(value), [value])}>
      {rule(<Setting<string> name={setting} value={value} choices={values} onChange={setValue} />)}
    </Figure>
  );
}
