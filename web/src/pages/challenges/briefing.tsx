import { useState } from "preact/hooks";
import { Buttons } from "../../controls/action";
import { Section } from "../../panel/facts";
import { watchSolution, type Attempt } from "./attempt";

/** The panel's sections about a challenge: the brief, the goals, and either the hints or the lesson. */
export function Briefing(attempt: Attempt) {
  const { player, view, challenge, isWon } = attempt;
  const [hintsShown, setHintsShown] = useState(0);
  const { brief, hints, lesson } = challenge;
  const help =
    hintsShown < hints.length
      ? { label: `Show hint ${hintsShown + 1} of ${hints.length}`, run: () => setHintsShown(hintsShown + 1) }
      : { label: "Watch the solution", run: () => watchSolution(attempt) };
  return (
    <>
      <section class="briefing" aria-label="Challenge">
        <h2>{player.setup?.spec.name}</h2>
        <p>{brief}</p>
        <ul class="goals" aria-label="Goals">
          {player.setup?.spec.expect?.map(({ description }, index) => {
            const holds = view.state.ending?.expect[index]?.holds;
            return (
              <li class={holds === undefined ? undefined : holds ? "is-met" : "is-missed"}>
                {holds !== undefined && <span class="spoken">{holds ? "Met: " : "Missed: "}</span>}
                {description}
              </li>
            );
          })}
        </ul>
        {!isWon && (
          <>
            <ol class="hints" aria-label="Hints" aria-live="polite">
              {hints.slice(0, hintsShown).map((hint) => (
                <li>{hint}</li>
              ))}
            </ol>
            <div class="row">
              <Buttons actions={[help]} />
            </div>
          </>
        )}
      </section>
      {isWon && (
        <Section title="In production">
          <p>{lesson[1]}</p>
          <p>“Copy link” gives you a link that replays this attempt.</p>
        </Section>
      )}
    </>
  );
}
