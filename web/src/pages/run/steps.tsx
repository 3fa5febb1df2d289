import { useEffect, useState } from "preact/hooks";
import type { Step } from "../../contract";
import { Guess } from "../../controls/guess";
import { stepScale } from "../../frame/time-scale";
import { Timeline } from "../../frame/timeline";
import { seconds } from "../../text/format";
import type { Player } from "../../simulation/player";
import { ofKind, type View } from "../../simulation/view";

/** Shows the quiz of the step `now`, if any. The user's guess is shown again at the step that answers it. */
export function StepQuiz({ player, steps, now }: { player: Player; steps: Step[]; now: Step | undefined }) {
  const [guesses, setGuesses] = useState<Record<string, string>>({});
  useEffect(() => setGuesses({}), [player.setup?.spec]);
  if (!now) return null;
  const quiz = now.quiz ?? steps.find(({ quiz }) => quiz && quiz.answered_in === now.id)?.quiz;
  if (!quiz) return null;
  return (
    <Guess
      quiz={quiz}
      guess={guesses[quiz.question]}
      isAnswered={!now.quiz}
      onOpen={() => player.pause()}
      onGuess={(guess) => {
        setGuesses({ ...guesses, [quiz.question]: guess });
        player.play();
      }}
    />
  );
}

/** A timeline on which the narrated steps are evenly spaced, because many lie only milliseconds apart. */
export function StepTimeline({ player, view }: { player: Player; view: View }) {
  const ids = (player.setup?.spec.steps ?? []).flatMap(({ id, text }) => (text ? id : []));
  if (ids.length === 0) return <Timeline player={player} />;
  const current = ids.indexOf(view.state.narration?.id ?? "");
  const goTo = (id: string) => {
    const recorded = view.steps.find((step) => step.id === id);
    return recorded ? player.seek(recorded.t_us, recorded.seq) : player.step([{ kinds: ["scenario.step"], d: { id } }]);
  };
  return (
    <Timeline player={player} scale={stepScale(ids, view)}>
      <div class="step-buttons" role="group" aria-label="Steps">
        {ids.map((id, index) => (
          <button
            class={index < current ? "reached" : undefined}
            aria-label={`Step ${index + 1} of ${ids.length}`}
            aria-current={index === current && "step"}
            onClick={() => goTo(id)}
          >
            {index + 1}
          </button>
        ))}
      </div>
    </Timeline>
  );
}

/** Lists the past steps whose narration was shown. Clicking an entry seeks to it. */
export function NarrationHistory({ player, view }: { player: Player; view: View }) {
  return (
    <section aria-label="Steps so far">
      <details class="fold">
        <summary class="quiet">
          <h2>Steps so far</h2>
        </summary>
        <ol class="log">
          {ofKind(view.pastEvents, "scenario.step").map(
            ({ t_us, seq, d }) =>
              d.text && (
                <li key={seq}>
                  <time>{seconds(t_us)}</time>
                  <button class="line" onClick={() => player.seek(t_us, seq)}>
                    {d.text.join(" ")}
                  </button>
                </li>
              ),
          )}
        </ol>
      </details>
    </section>
  );
}
