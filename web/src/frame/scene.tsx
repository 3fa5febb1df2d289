import type { ComponentChildren, ComponentType } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { ConsumerResults } from "../closeups/results";
import { ClusterTables } from "../cluster/tables";
import { FurtherDifferences, narrateComparison, OtherSelection, TwoStages } from "../compare/compared";
import { useOtherRun, type OtherRun } from "../compare/other-run";
import type { Action } from "../controls/action";
import { CommandContext } from "../controls/commands";
import { Menu } from "../controls/menu";
import { keySymbols, KeySymbolsContext } from "../marks/key";
import { prepareFonts } from "../marks/measure";
import { faultMenu } from "../panel/actions";
import { ColorKey } from "../panel/color-key";
import { Glossary } from "../panel/glossary";
import { EventLog } from "../panel/event-log";
import { Ledger } from "../panel/ledger";
import { LogScroller } from "../panel/log-scroller";
import { MessageMenu } from "../panel/message";
import { Metrics } from "../panel/metrics";
import { SelectionDetails } from "../panel/selection";
import { RunActions, RunControls } from "../panel/run-controls";
import { isTextMode } from "../shell/preferences";
import { route } from "../shell/route";
import { IS_SITE } from "../shell/site";
import { summaryOf } from "../shell/summaries";
import { withoutAmounts, type NarrationText } from "../text/format";
import { GLOSSARY, termOf } from "../text/glossary";
import { commandsFor } from "../simulation/change";
import type { Claims } from "../simulation/claim";
import type { Player } from "../simulation/player";
import type { StageProps, View } from "../simulation/view";
import { CopyLink } from "./copy-link";
import { Help, useSceneKeys } from "./help";
import { Layout } from "./layout";
import { useSubjectInView } from "./subject";
import { Timeline } from "./timeline";
import { PlaybackControls } from "./playback-controls";

type Slot<T = ComponentChildren> = (view: View) => T;

/**
 * The `Slot` props are called only after the simulation has started. They are plain functions and must not call hooks.
 */
export interface SceneProps {
  player: Player;
  title: string;
  claims: Claims;
  narration: Slot<NarrationText>;
  /** Whether the narration follows a script. On a phone, the page then scrolls to each step's subject as it plays. */
  hasSteps?: boolean;
  /** Text between the narration and the drawing. */
  introduction?: ComponentChildren;
  stage: Slot;
  /** The drawing for each of two compared runs. Default: the cluster drawing. */
  comparedStage?: ComponentType<StageProps>;
  /** The sentence below the drawing that describes the scene's settings and lets the user change them. */
  settings?: Slot;
  /** Controls shown next to the play button. */
  controls?: Slot;
  /** Replaces the timeline. */
  time?: Slot;
  /**
   * The items of the "Break something" menu, which is hidden if empty. Defaults to the faults that apply to the state
   * and the selection.
   */
  faults?: Slot<Action[]>;
  /** Scene-specific panel sections, shown below the selection details. */
  panel?: Slot;
  /** Less important panel sections, shown below the event log. */
  extras?: Slot;
  /** Whether the panel shows the `Ledger`. Default: true. */
  hasLedger?: boolean;
  /** Whether the panel starts with the glossary while nothing is selected. Default: true. */
  hasGlossary?: boolean;
}

/** A complete page driven by a `Player`. */
export function Scene(props: SceneProps) {
  const { player, title, narration, stage, settings } = props;
  const [view, failure] = [player.view.value, player.failure.value];
  const preview = !failure && !isTextMode.value && player.preview.value;
  player.narration = narration;
  const opening = useLoadingNarration(failure !== null);
  const word = termOf(player.selected.value);
  const narrate = (view: View) => (view.comparison ? narrateComparison(view.comparison, view) : narration(view));
  const text = useSteadyAmounts(view ? narrate(view) : opening, Boolean(view?.speed) && view?.stopped !== "event");
  const sendCommands = useMemo(() => commandsFor(player), [player]);
  const symbols = useMemo(() => keySymbols(player.setup?.spec, player.setup?.run.commands), [player.setup]);
  const otherRun = useOtherRun(player);
  useSceneKeys(player);
  useSubjectInView(view ? stepOf(props, view, text) : undefined);
  useEffect(prepareFonts, []);
  return (
    <CommandContext.Provider value={sendCommands}>
      <KeySymbolsContext.Provider value={symbols}>
        <Layout
          title={title}
          claims={props.claims}
          selected={player.selected}
          isBusy={(!view && !failure) || player.isBusy.value}
          hasEnded={Boolean(view?.state.ending)}
          isAtStandstill={player.isAtStandstill.value && player.isPlaying.value}
          tools={view && <CopyLink player={player} />}
          text={word ? [`${word}.`, GLOSSARY[word].meaning] : text}
          notice={
            <>
              {props.introduction}
              <Notice player={player} />
            </>
          }
          stage={
            !view && preview ? (
              stage(preview)
            ) : !view ? (
              <div class="empty-plates">
                <div />
                <div />
                <div />
              </div>
            ) : view.comparison ? (
              <TwoStages
                player={player}
                otherRun={otherRun}
                view={view}
                comparison={view.comparison}
                Stage={props.comparedStage}
              />
            ) : isTextMode.value ? (
              <ClusterTables state={view.state} />
            ) : (
              <>
                {stage(view)}
                <LogScroller state={view.state} inspect={() => player} />
              </>
            )
          }
          results={
            view &&
            !view.comparison && <ConsumerResults state={view.state} highlight={view.state.narration?.highlight} />
          }
          settings={view && settings?.(view)}
          time={<Time {...props} />}
          panel={view && <Panel {...props} view={view} otherRun={otherRun} />}
        />
      </KeySymbolsContext.Provider>
    </CommandContext.Provider>
  );
}

/** Identifies the step that is narrated. A free run has steps only while it is paused, and not before it has begun. */
function stepOf({ player, hasSteps }: SceneProps, view: View, text: NarrationText): string | undefined {
  if (view.t_us === 0 && !view.state.narration) return undefined;
  return hasSteps || !player.isPlaying.value ? withoutAmounts(text) : undefined;
}

/**
 * Returns the narration shown while loading. It is empty for the first second, so that a fast start shows no flash of
 * text. The static site has to download the engine first, so it shows the page's summary, which is also prerendered.
 */
function useLoadingNarration(hasFailed: boolean): NarrationText {
  const [isSlow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), 1000);
    return () => clearTimeout(timer);
  }, []);
  if (hasFailed) return ["This run could not be opened.", ""];
  const page = IS_SITE && summaryOf(route);
  return page ? [`${page.title}.`, page.summary] : [isSlow ? "Starting the simulation." : "", ""];
}

/** While `isRunning`, updates the amounts in a narration only once per second, so that it can be read. */
function useSteadyAmounts(text: NarrationText, isRunning: boolean): NarrationText {
  const shown = useRef({ text, since: 0 });
  const isSame = withoutAmounts(text) === withoutAmounts(shown.current.text);
  if (!isRunning || !isSame || performance.now() - shown.current.since >= 1000)
    shown.current = { text, since: performance.now() };
  return shown.current.text;
}

function Notice({ player }: { player: Player }) {
  const [failure, hasStarted] = [player.failure.value, player.view.value !== null];
  if (!failure) return <div role="status">{player.notice.value && <p class="notice">{player.notice.value}</p>}</div>;
  return (
    <p class="notice bad" role="alert">
      {failure} {hasStarted && "You can still copy the link or export the run."}
      <button class="button" onClick={() => (hasStarted ? player.retry() : location.reload())}>
        Try again
      </button>
      <a class="button" href={location.pathname}>
        Start over
      </a>
    </p>
  );
}

function Time({ player, time, controls, faults }: SceneProps) {
  const view = player.view.value;
  const items = view ? (faults?.(view) ?? faultMenu(view.state, player)) : [];
  return (
    <>
      {view && time ? time(view) : <Timeline player={player} />}
      <PlaybackControls player={player}>
        {view && controls?.(view)}
        {items.length > 0 && (
          <Menu appearance="button push" name="Break something" shortcut="F" items={items}>
            Break<span class="not-on-phones"> something</span>
          </Menu>
        )}
      </PlaybackControls>
    </>
  );
}

function Panel(props: SceneProps & { view: View; otherRun: OtherRun }) {
  const { player, view, otherRun, panel, extras, hasLedger = true, hasGlossary = true } = props;
  // When comparing runs, use the comparison's state (after the last event at this time), so that the panel matches the
  // drawing.
  const [{ state, t_us }, selected] = [view.comparison?.own ?? view, player.selected.value];
  return (
    <>
      {view.comparison && otherRun.selected.value ? (
        <OtherSelection run={otherRun} comparison={view.comparison} />
      ) : selected === null || termOf(selected) ? (
        hasGlossary && (
          <>
            <Glossary player={player} view={view} />
            <ColorKey />
          </>
        )
      ) : (
        <SelectionDetails state={state} t_us={t_us} selected={player.selected} player={player} />
      )}
      {panel?.(view)}
      {hasLedger && <Ledger state={state} />}
      {view.comparison && <FurtherDifferences comparison={view.comparison} />}
      <Metrics state={state} t_us={t_us} />
      <MessageMenu player={player} />
      <EventLog player={player} view={view} />
      {extras?.(view)}
      <RunControls player={player} view={view} />
      <Help />
      <RunActions player={player} view={view} />
    </>
  );
}
