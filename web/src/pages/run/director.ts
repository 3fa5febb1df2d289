import type { ComponentType } from "preact";
import { INCIDENTS, leadingIncident, tellIncident, type Telling } from "../../cluster/incidents";
import type { Filter } from "../../contract";
import type { StageProps } from "../../frame/scene";
import { clamp } from "../../marks/geometry";
import { SECOND } from "../../words/format";
import { ofKind, type Director, type View } from "../../world/view";

/** The stages of the scenes, with the past that each needs. A spec names one of them. */
export const STAGES = import.meta.glob<{ default: ComponentType<StageProps> } & Pick<Director, "recall">>("../*/stage.tsx", {
  eager: true,
});

export const LAG_SAMPLES = { list: [{ kinds: ["lag.sampled"] }], limit: 2000 };
const ACTS: Filter[] = [{ kinds: ["story."] }];

/** Time to read the act, at 260 words a minute, and to look at the picture. */
export const readingTime = ({ state }: View) => (state.story ? 800 + 230 * state.story.say.join(" ").split(" ").length : 0);

/** The act. But once a person has broken something, what follows from that is told until the next act. */
export function tell({ state, recalled }: View): Telling | null {
  const isChanged = ofKind(recalled, "fault.injected", "fault.cleared").some(
    ({ d, t_us }) => d.by === "you" && t_us >= (state.story?.t_us ?? 0),
  );
  const incident = isChanged && leadingIncident(recalled);
  return (incident && tellIncident(incident, state)) || state.story;
}

export const DIRECTOR: Director = {
  beats: () => ACTS,
  hold: readingTime,
  // The longer nothing is said, the faster the clock runs: a timeout may take 30 s.
  speed: ({ t_us, state }) => (state.ending ? 1 : clamp((t_us - (state.story?.t_us ?? 0)) / (2 * SECOND), 1, 8)),
  steps: () => ACTS,
  pausesAt: ({ event }) => event.kind === "story.ended",
  recall: [
    LAG_SAMPLES,
    { list: ACTS, limit: 200 },
    { list: INCIDENTS, limit: 48 },
    ...Object.values(STAGES).flatMap(({ recall }) => recall ?? []),
  ],
  follow: ({ state }) => (state.story?.ink?.startsWith("rec:") ? Number(state.story.ink.slice(4)) : null),
  list: [{ level: "notice" }],
};
