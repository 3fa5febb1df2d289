import { useEffect, useMemo } from "preact/hooks";
import { INCIDENTS, makeNarration, type Narration } from "../../cluster/incidents";
import { narrateOverview } from "../../cluster/status-narration";
import { Buttons, type Action } from "../../controls/action";
import { ControlKindsContext } from "../../controls/commands";
import { Scene } from "../../frame/scene";
import { bind } from "../../panel/actions";
import { challenges } from "../../shell/challenges";
import { route } from "../../shell/route";
import { summaryOf } from "../../shell/summaries";
import { change } from "../../simulation/change";
import { useScenePlayer } from "../../simulation/use-player";
import type { PlaybackConfig, View } from "../../simulation/view";
import { count, SECOND } from "../../text/format";
import { narrate as narrateScenario, PLAYBACK as SCENARIO_PLAYBACK, stageOf } from "../run/playback";
import { allowedControls, allowedFaults, attemptOf, recentOption, startOver, type Attempt } from "./attempt";
import { Briefing } from "./briefing";
import { markSolved } from "./progress";

/** Unlike a scenario, a challenge never speeds up, because the user may be waiting for the moment to act. */
const PLAYBACK: PlaybackConfig = {
  ...SCENARIO_PLAYBACK,
  narrationSteps: () => [{ kinds: ["scenario."] }, ...INCIDENTS],
  speed: () => 1,
};

export function ChallengeScene({ slug }: { slug: string }) {
  // The run starts paused, so that the user has time to read the brief.
  const player = useScenePlayer({ v: 1, scenario: slug }, PLAYBACK, () => {});
  const [spec, current] = [player.setup?.spec, player.view.value];
  const attempt = current && attemptOf(player, current);
  const Stage = stageOf(spec?.stage);
  const narration = (view: View) => (attempt ? narrate({ ...attempt, view }) : narrateScenario(view));
  const isSolved = attempt?.isWon && !attempt.isSolution;
  useEffect(() => void (isSolved && markSolved(slug)), [isSolved]);
  useSingleClicks();
  return (
    <ControlKindsContext.Provider value={useMemo(() => allowedControls(spec?.challenge), [spec])}>
      <Scene
        player={player}
        title={spec?.name ?? summaryOf(route)?.title ?? "Challenge"}
        claims={["a crash keeps the log"]}
        narration={(view) => narration(view).text}
        introduction={attempt && <p class="brief">{attempt.challenge.brief}</p>}
        stage={(view) => Stage && <Stage view={view} highlight={narration(view).highlight} />}
        settings={() => attempt && <Moves {...attempt} />}
        faults={({ state }) => (attempt ? bind(player, allowedFaults(attempt.challenge, state)) : [])}
        panel={() => attempt && <Briefing {...attempt} />}
        hasGlossary={false}
      />
    </ControlKindsContext.Provider>
  );
}

/** Ignores the second click of a double click on an option or a switch, because it would cost another move. */
function useSingleClicks() {
  useEffect(() => {
    const ignoreRepeat = (event: MouseEvent) => {
      if (event.detail > 1 && (event.target as Element).closest(".moves, .drawn-button")) event.stopPropagation();
    };
    addEventListener("click", ignoreRepeat, { capture: true });
    return () => removeEventListener("click", ignoreRepeat, { capture: true });
  }, []);
}

function narrate(attempt: Attempt): Narration {
  const { player, view, challenge, isSolution } = attempt;
  const { name = "", summary = "" } = player.setup?.spec ?? {};
  const { ending } = view.state;
  if (!ending) {
    const option = recentOption(attempt);
    if (option) return makeNarration(null, `${isSolution ? "The solution" : "You"} chose:`, `${option.label}.`);
    // While nothing notable is happening, repeat the task instead of describing the cluster.
    const current = narrateScenario(view);
    const isQuiet = view.t_us === 0 || current.text[0] === narrateOverview(view.state, "")[0];
    return isQuiet ? makeNarration(null, `${name}.`, summary) : current;
  }
  const missed = ending.expect.find(({ holds }) => !holds);
  if (missed) return makeNarration(null, "Not solved: the time is up.", missed.found);
  return makeNarration(null, isSolution ? "That is one solution." : "Solved.", challenge.lesson[0]);
}

/** The row below the drawing: the options during an attempt, and what to do next after the verdict. */
function Moves(attempt: Attempt) {
  const { player, view, challenge, slug, movesLeft, isWon } = attempt;
  const restart = { label: view.state.ending ? "Try again" : "Start over", run: () => startOver(attempt) };
  if (view.state.ending) {
    const all = challenges();
    const next = all[all.findIndex((each) => each.slug === slug) + 1];
    return (
      <div class="row moves">
        <b class={isWon ? "badge is-solved" : "badge bad"}>{isWon ? "✓ Solved" : "✗ Not solved"}</b>
        <Buttons actions={[restart]} />
        <a class="link" href={next?.path ?? "explore/challenges"}>
          {next ? `Next: ${next.name}` : "All challenges"}
        </a>
      </div>
    );
  }
  const options = (challenge.options ?? []).map(({ label, cmd }): Action => ({
    label,
    disabled: movesLeft > 0 ? undefined : "You have no moves left. Rewind to take one back, or start over.",
    run: () => change(player, cmd),
  }));
  const secondsLeft = Math.ceil(((player.setup?.spec.duration_us ?? 0) - view.t_us) / SECOND);
  return (
    <>
      {options.length > 0 && (
        <div class="row moves" role="group" aria-label="Moves">
          <Buttons actions={options} />
        </div>
      )}
      <p>
        <b>
          {movesLeft < Infinity && `${count(Math.max(0, movesLeft), "move")} and `}
          {secondsLeft} s left.
        </b>{" "}
        {!player.isPlaying.value && (
          <>
            <button class="word" onClick={() => player.play()}>
              {view.t_us === 0 ? "Start the clock" : "Continue"}
            </button>
            .{" "}
          </>
        )}
        {view.t_us === 0 ? (
          "You can pause and rewind at any time."
        ) : (
          <>
            <button class="word" onClick={() => player.step([{ kinds: ["scenario.ended"] }])}>
              Skip to the verdict
            </button>
            .{" "}
            <button class="word" onClick={restart.run}>
              {restart.label}
            </button>
            .
          </>
        )}
      </p>
    </>
  );
}
