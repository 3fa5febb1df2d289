import { useEffect, useState } from "preact/hooks";
import type { Act } from "../../contract";
import { Menu } from "../../controls/menu";
import { seconds } from "../../words/format";
import type { Player } from "../../world/player";
import { ofKind, type View } from "../../world/view";

/** The question of the act `now`, if it has one. The guess comes back under the sentences that answer it; nothing is scored. */
export function Guess({ player, acts, now }: { player: Player; acts: Act[]; now: Act | undefined }) {
  const [guesses, setGuesses] = useState<Record<string, string>>({});
  useEffect(() => setGuesses({}), [player.setup?.spec]);
  const ask = now?.ask ?? acts.find(({ ask }) => ask && ask.answered_in === now?.id)?.ask;
  if (!ask) return null;
  const guess = guesses[ask.question];
  if (!now?.ask) return guess ? <>{`${ask.question} You guessed: ${guess}.`}</> : null;
  const choices = ask.choices.map((label) => ({
    label,
    run() {
      setGuesses({ ...guesses, [ask.question]: label });
      player.play();
    },
  }));
  const pauseAndOffer = async () => {
    player.pause();
    return choices;
  };
  return (
    <>
      {ask.question}{" "}
      <Menu look="word" items={pauseAndOffer}>
        {guess ?? "Guess"}
      </Menu>
    </>
  );
}

/** All that the acts have said, to read again. Each leads to its moment. */
export function StorySoFar({ player, view }: { player: Player; view: View }) {
  return (
    <section aria-label="The story so far">
      <details class="fold">
        <summary class="quiet">
          <h2>The story so far</h2>
        </summary>
        <ol class="log">
          {ofKind(view.recalled, "story.act").map(({ t_us, seq, d }) => (
            <li key={seq}>
              <time>{seconds(t_us)}</time>
              <button class="line" onClick={() => player.seek(t_us, seq)}>
                {d.say.join(" ")}
              </button>
            </li>
          ))}
        </ol>
      </details>
    </section>
  );
}
