import type { ComponentType } from "preact";
import { INCIDENTS, leadingIncident, narrateIncident, type Narration } from "../../cluster/incidents";
import type { Filter } from "../../contract";
import type { StageProps } from "../../frame/scene";
import { clamp } from "../../marks/geometry";
import { SECOND } from "../../text/format";
import { ofKind, type PlaybackConfig, type View } from "../../simulation/view";

/** Each scene's drawing component and the past events that it needs. A spec's `stage` field selects the scene. */
export const STAGES = import.meta.glob<{ default: ComponentType<StageProps> } & Pick<PlaybackConfig, "historyQueries">>(
  "../*/stage.tsx",
  {
    eager: true,
  },
);

export const LAG_SAMPLES = { list: [{ kinds: ["lag.sampled"] }], limit: 2000 };
const SCENARIO_STEPS: Filter[] = [{ kinds: ["scenario."] }];

/** The time to read a step's narration at 260 words per minute, plus time to look at the drawing. */
export const readingTime = ({ state }: View) =>
  state.narration ? 800 + 230 * state.narration.text.join(" ").split(" ").length : 0;

/**
 * Returns the current step's narration. After the user injects or heals a fault, narrates the consequences until the
 * next step.
 */
export function narrate({ state, pastEvents }: View): Narration | null {
  const isChanged = ofKind(pastEvents, "fault.injected", "fault.cleared").some(
    ({ d, t_us }) => d.by === "you" && t_us >= (state.narration?.t_us ?? 0),
  );
  const incident = isChanged && leadingIncident(pastEvents);
  return (incident && narrateIncident(incident, state)) || state.narration;
}

export const PLAYBACK: PlaybackConfig = {
  narrationSteps: () => SCENARIO_STEPS,
  hold: readingTime,
  // Play faster as the time since the last narration grows, because a scenario can wait 30 s for a timeout.
  speed: ({ t_us, state }) => (state.ending ? 1 : clamp((t_us - (state.narration?.t_us ?? 0)) / (2 * SECOND), 1, 8)),
  manualSteps: () => SCENARIO_STEPS,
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
