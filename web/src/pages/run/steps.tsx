import { useEffect, useState } from "preact/hooks";
import type { Step } from "../../contract";
import { Menu } from "../../controls/menu";
import { seconds } from "../../text/format";
import type { Player } from "../../simulation/player";
import { ofKind, type View } from "../../simulation/view";

/**
 * Shows the quiz of the step `now`, if any. The user's guess is shown again at the step that answers it. Guesses are
 * not scored.
 */
export function Guess({ player, steps, now }: { player: Player; steps: Step[]; now: Step | undefined }) {
  const [guesses, setGuesses] = useState<Record<string, string>>({});
  useEffect(() => setGuesses({}), [player.setup?.spec]);
  if (!now) return null;
  const quiz = now.quiz ?? steps.find(({ quiz }) => quiz && quiz.answered_in === now.id)?.quiz;
  if (!quiz) return null;
  const guess = guesses[quiz.question];
  if (!now.quiz) return guess ? <>{`${quiz.question} You guessed: ${guess}.`}</> : null;
  const choices = quiz.choices.map((label) => ({
    label,
    run() {
      setGuesses({ ...guesses, [quiz.question]: label });
      player.play();
    },
  }));
  const pauseAndOffer = async () => {
    player.pause();
    return choices;
  };
  return (
    <>
      {quiz.question}{" "}
      <Menu appearance="word" items={pauseAndOffer}>
        {guess ?? "Guess"}
      </Menu>
    </>
  );
}

/** A button for each narrated step. The timeline cannot show them, because many lie only milliseconds apart. */
export function StepButtons(props: { player: Player; view: View; steps: Step[]; reached: number }) {
  const { player, view, steps, reached } = props;
  const goTo = (id: string) => {
    const past = ofKind(view.pastEvents, "scenario.step").find(({ d }) => d.id === id);
    return past ? player.seek(past.t_us, past.seq) : player.step([{ kinds: ["scenario.step"], d: { id } }]);
  };
  return (
    <span class="step-buttons" role="group" aria-label="Steps">
      {steps.map(({ id }, index) => (
        <button
          aria-label={`Step ${index + 1} of ${steps.length}`}
          aria-current={index + 1 === reached && "step"}
          onClick={() => goTo(id)}
        >
          {index + 1}
        </button>
      ))}
    </span>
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
