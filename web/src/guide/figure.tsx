import type { ComponentChildren, ComponentProps, ComponentType } from "preact";
import { useContext, useEffect, useMemo, useRef, useState } from "preact/hooks";
import { ConsumerResults } from "../closeups/results";
import type { Frame } from "../contract";
import { ActionError } from "../controls/action";
import { CommandContext, type ControlKind, ControlKindsContext } from "../controls/commands";
import { useKeys } from "../controls/keys";
import { Setting } from "../controls/setting";
import { SelectionContext } from "../marks/drawing";
import { keySymbols, KeySymbolsContext } from "../marks/key";
import { LogScroller } from "../panel/log-scroller";
import { SelectionDetails } from "../panel/selection";
import { EmbedButton } from "../shell/embed";
import { IS_EMBEDDED, pagePath } from "../shell/route";
import type { Claims } from "../simulation/claim";
import type { Player } from "../simulation/player";
import { SendButton, StateContext } from "./controls";
import { useInView } from "./in-view";
import { hovered, Playback } from "./playback";
import { PredictionLine } from "./prediction";
import { momentAt, Recording } from "./recording";
import type { NarrationStep, Moment, Script } from "./script";
import { Transport } from "./transport";
import "./figure.css";

/** The room in an iframe for the link to the site, and for a caption that wraps in a narrower column. */
const EMBEDDED_MARGIN = 64;

export interface DrawingProps {
  moment: Moment;
  highlight: string | null;
}

export type DetailsProps = ComponentProps<typeof SelectionDetails> & { player: Player };

interface FigureProps {
  /** The accessible name. */
  name: string;
  claims: Claims;
  script: Script;
  /** The steps of the script to show. Default: all. */
  narrationSteps?: NarrationStep[];
  drawing: ComponentType<DrawingProps>;
  /** The controls above the drawing, from `controls.tsx`. Default: a Send button. */
  controls?: ComponentChildren;
  /** The kinds of control in the drawing. Default: all. */
  kinds?: ControlKind[];
  /** Describes the selected record or component. Default: as in the explorer's panel. */
  details?: ComponentType<DetailsProps>;
  /** A frame of the first step that was recorded at build time. It is shown while the engine loads. */
  placeholder?: Frame;
  /** `bare` omits the timeline, and `wide` extends beyond the column of text. */
  appearance?: "bare" | "wide";
  /** The sentence that describes the figure's settings and lets the user change them. */
  children?: ComponentChildren;
}

/** Returns a script's recording, which starts when the element attached to `ref` scrolls into view. */
export function useRecording<E extends Element>(script: Script) {
  const recording = Recording.of(script);
  const [ref, isInView] = useInView<E>();
  useEffect(() => void (isInView && recording.begin()), [isInView, recording]);
  return [ref, recording] as const;
}

/** Shows the loading or error state of a recording. */
export function RecordingStatus({ recording }: { recording: Recording }) {
  if (!recording.failure.value) return <span class="starting">Starting the simulation.</span>;
  return <Failure message={recording.failure.value} onRetry={() => recording.begin()} />;
}

function Failure({ message, onRetry }: { message: string; onRetry(): void }) {
  return (
    <span class="bad" role="alert">
      This figure cannot run. {message}{" "}
      <button class="link" onClick={onRetry}>
        Try again
      </button>
    </span>
  );
}

/** Plays a script. The reader can intervene at any moment, with `controls` and with the controls in the drawing. */
export function Figure(props: FigureProps) {
  const { name, script, drawing: Picture, controls, placeholder, appearance, children } = props;
  const allKinds = useContext(ControlKindsContext);
  const { kinds = allKinds, details: Details = SelectionDetails } = props;
  const producer = script.spec.producers?.[0];
  const [ref, recording] = useRecording<HTMLElement>(script);
  const [bodyRef, playback] = usePlayback(recording, props.narrationSteps ?? script.narrationSteps);
  const [steps, shown, player] = [playback.steps.value, playback.shown.value, playback.player.value];
  const moment = shown?.moment ?? (placeholder && momentAt(placeholder));
  // Remember the last step across script changes, so that the figure keeps its height while a new script is recorded.
  const newest = useRef(moment);
  const last = (newest.current = steps.at(-1)?.moment ?? newest.current);
  const draw = (moment: Moment, highlight: string | null) => (
    <>
      <Picture moment={moment} highlight={highlight} />
      <ConsumerResults state={moment.state} highlight={highlight} />
    </>
  );
  const spacer = useMemo(() => last && draw(last, null), [last]);
  const isRecording = steps.length < playback.total && !recording.failure.value;
  const { commands } = playback.saved() ?? {};
  const symbols = useMemo(() => keySymbols(script.spec, commands), [script, commands]);
  return (
    <KeySymbolsContext.Provider value={symbols}>
      <figure
        class={`figure ${appearance ?? ""}`}
        id={slugOf(name)}
        ref={ref}
        data-embedded={
          IS_EMBEDDED && new URLSearchParams(location.search).get("figure") === slugOf(name) ? "" : undefined
        }
        data-claims={props.claims.join(";")}
        // A touch screen never reports that the pointer has left a term.
        onPointerDown={() => (hovered.value = null)}
        aria-label={name}
        aria-busy={isRecording || Boolean(player?.isBusy.value)}
      >
        <div ref={bodyRef}>
          <CommandContext.Provider value={playback.send}>
            <div class="figure-controls">
              <StateContext.Provider value={moment?.state}>
                {controls === undefined ? producer && <SendButton prod={producer.id} /> : controls}
              </StateContext.Provider>
              {children && <div class="rule">{children}</div>}
            </div>
            <ControlKindsContext.Provider value={kinds}>
              <div class={last ? "picture" : "picture blank"}>
                <SelectionContext.Provider value={playback.selected}>
                  <div>
                    {moment && draw(moment, hovered.value ?? shown?.highlight ?? null)}
                    {moment && <LogScroller state={moment.state} inspect={() => playback.inspect()} />}
                  </div>
                </SelectionContext.Provider>
                {(playback.total > 1 || !moment) && (
                  <div class="spacer" inert>
                    {spacer}
                  </div>
                )}
              </div>
            </ControlKindsContext.Provider>
          </CommandContext.Provider>
        </div>
        <figcaption>
          <Caption playback={playback} />
          {playback.rejection.value && <ActionError>{playback.rejection.value}</ActionError>}
          <PredictionLine playback={playback} />
          {appearance !== "bare" && <Transport playback={playback} />}
          <EmbedButton embedding={() => embeddingOf(name, ref.current)} />
        </figcaption>
        {moment && player?.view.value && playback.selected.value !== null && (
          <div class="panel">
            <Details state={moment.state} t_us={moment.t_us} selected={playback.selected} player={player} />
          </div>
        )}
      </figure>
    </KeySymbolsContext.Provider>
  );
}

const slugOf = (name: string) => name.toLowerCase().replace(/\W+/g, "-");

function embeddingOf(title: string, figure: HTMLElement | null) {
  const link = new URL(`${pagePath}?figure=${slugOf(title)}`, document.baseURI).href;
  return { link, title, height: (figure?.offsetHeight ?? 0) + EMBEDDED_MARGIN };
}

/** Returns a recording's playback. It runs while the element attached to `ref` is near the middle of the window. */
function usePlayback(recording: Recording, narrationSteps: NarrationStep[]) {
  const [ref, isInView] = useInView<HTMLDivElement>("-15% 0px");
  const previous = useRef<Playback | undefined>(undefined);
  const playback = useMemo(() => new Playback(recording, narrationSteps, previous.current), [recording]);
  previous.current = playback;
  useEffect(() => playback.start(), [playback]);
  useEffect(() => void (playback.isInView.value = isInView), [playback, isInView]);
  useKeys(isInView ? { " ": () => playback.toggle(), Escape: () => (playback.selected.value = null) } : {});
  return [ref, playback] as const;
}

function Caption({ playback }: { playback: Playback }) {
  const [{ recording }, shown, player] = [playback, playback.shown.value, playback.player.value];
  const failure = player?.failure.value ?? (shown?.moment.stopped === "limit" && "It has run for too long.");
  return (
    <p class={shown?.isBetweenSteps ? "past" : ""} aria-live={playback.isPlaying.value ? "off" : "polite"}>
      {failure ? (
        <Failure message={failure} onRetry={() => playback.reset()} />
      ) : shown && !recording.failure.value ? (
        shown.caption
      ) : (
        <RecordingStatus recording={recording} />
      )}
    </p>
  );
}

interface FigureWithSettingProps extends Omit<FigureProps, "script" | "narrationSteps" | "children"> {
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
