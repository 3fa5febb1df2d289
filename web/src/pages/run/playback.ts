import type { ComponentType } from "preact";
import { INCIDENTS, type Narration } from "../../cluster/incidents";
import { clusterPlayback, narrateCluster } from "../../cluster/narrator";
import type { Ending, Filter } from "../../contract";
import { clamp } from "../../marks/geometry";
import { SECOND, type NarrationText } from "../../text/format";
import { splitId } from "../../text/names";
import { lastOf, ofKind, type PlaybackConfig, type StageProps, type View } from "../../simulation/view";

/** Each scene's drawing component and the past events that it needs. A spec's `stage` field selects the scene. */
const STAGES = import.meta.glob<{ default: ComponentType<StageProps> } & Pick<PlaybackConfig, "historyQueries">>(
  "../*/stage.tsx",
  {
    eager: true,
  },
);

/** The kinds of entity that a scene's drawing leaves out. */
const OMITTED: Record<string, string[]> = {
  groups: ["broker", "rep", "ctrl", "prod", "txn", "registry"],
  offsets: ["broker", "rep", "ctrl", "prod", "registry"],
  pipeline: ["broker", "rep", "ctrl"],
  produce: ["ctrl", "group", "cons", "txn"],
  replication: ["cons", "txn", "registry"],
};

/**
 * Returns a scenario's drawing. If the run has left its script, and the narration is about something that this drawing
 * leaves out, returns the drawing of the whole cluster instead.
 */
export function stageOf(scene = "cluster", view?: View | null) {
  const subject = view && !view.state.narration?.text && narrate(view).highlight;
  const isOmitted = subject && OMITTED[scene]?.includes(splitId(subject)[0]);
  return STAGES[`../${isOmitted ? "cluster" : scene}/stage.tsx`]?.default;
}

export const LAG_SAMPLES = { list: [{ kinds: ["lag.sampled"] }], limit: 2000 };
const SCENARIO_STEPS: Filter[] = [{ kinds: ["scenario."] }];

const DERIVED = clusterPlayback();

/** Returns the current step's narration if it still applies. Otherwise derives a narration from the frame. */
export function narrate(view: View): Narration {
  const { text, highlight = null } = view.state.narration ?? {};
  if (text && !hasJustDropped(view)) return { text, highlight };
  const { ending } = view.state;
  return ending && view.event.kind === "scenario.ended"
    ? { text: narrateEnding(ending), highlight: null }
    : narrateCluster(view, "Select any component to inspect it.");
}

/** Whether the user has just dropped a message. That leaves no active fault, so the step's text may still be true. */
function hasJustDropped({ pastEvents, state, t_us }: View): boolean {
  const drop = lastOf(pastEvents, "message.dropped");
  return drop?.d.by === "you" && drop.t_us >= Math.max(state.narration?.t_us ?? 0, t_us - SECOND);
}

/** Sums up a run that has left its script. */
function narrateEnding({ expect }: Ending): NarrationText {
  const failed = expect.find(({ holds }) => !holds);
  return failed
    ? ["The scenario has ended differently. This is not true in your run:", failed.description]
    : ["The scenario has ended with its usual result.", expect.at(0)?.description ?? ""];
}

/** The time to read the narration at 260 words per minute, plus time to look at the drawing. */
export const readingTime = (view: View) => 800 + 230 * narrate(view).text.join(" ").split(" ").length;

/**
 * Whether the user has injected a fault and no scripted narration is showing. A fault can keep the next scenario step
 * from starting, so playback pauses briefly at incidents as well as at scenario steps.
 */
const isInterrupted = ({ state, pastEvents }: View) =>
  !state.narration?.text && ofKind(pastEvents, "fault.injected").some(({ d }) => d.by === "you");

export const PLAYBACK: PlaybackConfig = {
  narrationSteps: (view) => (isInterrupted(view) ? [...SCENARIO_STEPS, ...INCIDENTS] : SCENARIO_STEPS),
  hold(view) {
    const { kind } = view.event;
    const isScripted = kind === "scenario.ended" || (kind === "scenario.step" && view.state.narration?.text);
    return isScripted ? readingTime(view) : (DERIVED.hold?.(view) ?? 0);
  },
  // Play faster as the time since the last narration grows, because a scenario can wait 30 s for a timeout.
  speed(view) {
    const { t_us, state } = view;
    return state.ending
      ? 1
      : clamp((t_us - (state.narration?.t_us ?? 0)) / (3 * SECOND), 1, isInterrupted(view) ? 2 : 4);
  },
  pausesAt: ({ event }) => event.kind === "scenario.ended",
  historyQueries: [
    LAG_SAMPLES,
    { list: SCENARIO_STEPS, limit: 200 },
    { list: INCIDENTS, limit: 48 },
    ...Object.values(STAGES).flatMap(({ historyQueries }) => historyQueries ?? []),
  ],
  follow: ({ state }) =>
    state.narration?.highlight?.startsWith("rec:") ? Number(state.narration.highlight.slice(4)) : null,
  list: [{ level: "notice" }],
};
