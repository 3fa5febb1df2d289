import { toggleComparison } from "../../compare/compared";
import { Buttons } from "../../controls/action";
import { Setting } from "../../controls/setting";
import { Scene } from "../../frame/scene";
import { LagOfGroups } from "../../panel/lag";
import { route, type PageProps } from "../../shell/route";
import { summaryOf } from "../../shell/summaries";
import type { NarrationText } from "../../text/format";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import type { View } from "../../simulation/view";
import { variantOf } from "../../simulation/simulation";
import { NarrationHistory, StepQuiz, StepTimeline } from "./steps";
import { PLAYBACK, readingTime, stageOf, narrate } from "./playback";
import { Expectations, Next, Results } from "./ending";
import { useOutcomes } from "./outcomes";
import "./run.css";

const begin = (player: Player) => player.play(player.view.value ? readingTime(player.view.value) : 0);

export default function Page({ slug = "kafka-101" }: PageProps) {
  const player = useScenePlayer({ v: 1, scenario: slug }, PLAYBACK, begin);
  const spec = player.setup?.spec;
  const Stage = stageOf(spec?.stage, player.view.value);
  // In a comparison, a key skew scenario uses its usual drawing, which is small enough to show once for each run.
  const isAboutSkew = spec?.stage === "groups" && spec.producers?.some(({ keys }) => keys?.dist === "hot");
  const narration = (view: View): NarrationText =>
    view.state.narration ? narrate(view).text : [`${spec?.name}.`, spec?.summary ?? ""];
  return (
    <Scene
      player={player}
      title={spec?.name ?? summaryOf(route)?.title ?? "Scenario"}
      claims={["a crash keeps the log"]}
      narration={narration}
      hasSteps
      stage={(view) => Stage && <Stage view={view} highlight={narrate(view).highlight} />}
      comparedStage={isAboutSkew ? Stage : undefined}
      settings={(view) => <Progress player={player} view={view} />}
      time={(view) => <StepTimeline player={player} view={view} />}
      panel={(view) => <ScenarioPanel player={player} view={view} />}
    />
  );
}

async function playVariant(player: Player, variant: string) {
  const errorMessage = await player.restart({ variant: variant || undefined });
  if (!errorMessage) begin(player);
  return errorMessage;
}

/** The text below the drawing, which gives the scenario's name and variant. */
function Progress({ player, view }: { player: Player; view: View }) {
  const { state, comparison, t_us } = view;
  if (!player.setup) return null;
  const { name, steps = [], variants = [] } = player.setup.spec;
  const variant = variantOf(player.setup);
  const narrated = steps.filter(({ text }) => text);
  const reached = narrated.findIndex(({ id }) => id === state.narration?.id) + 1;
  // Show the notice only after a user command, because a step's text can also become outdated on its own.
  const isDiverged = !state.narration?.text && player.setup.run.commands?.some(({ at_us }) => at_us <= t_us);
  return (
    <>
      <b>{name}.</b> {state.ending && "Finished. "}
      {variants.length > 1 && (
        <>
          Variant:{" "}
          <Setting
            name="Variant"
            value={variant}
            choices={variants.map(({ id, name }) => ({ value: id, label: name }))}
            onChange={(id) => playVariant(player, id)}
          />
          .{" "}
          <span class="unbroken">
            <button class="word" onClick={() => toggleComparison(player)}>
              {comparison ? "Stop comparing" : "Compare"}
            </button>
          </span>
          .
        </>
      )}{" "}
      {state.ending && <Next slug={player.setup.run.scenario} />}
      {isDiverged && (
        <>
          {" "}
          The scenario’s text is paused, because this run differs from its script.{" "}
          <span class="unbroken">
            <button class="word" onClick={() => playVariant(player, variant)}>
              Start over
            </button>
          </span>
          .
        </>
      )}
      <StepQuiz player={player} steps={narrated} now={isDiverged ? undefined : narrated[reached - 1]} />
    </>
  );
}

function ScenarioPanel({ player, view }: { player: Player; view: View }) {
  const { setup } = player;
  const { ending } = view.state;
  const isCompared = Boolean(view.comparison ?? ending);
  const outcomes = useOutcomes(setup, view, isCompared);
  if (!setup) return null;
  const { expect = [], results = [], variants = [] } = setup.spec;
  const isAboutLag = [...expect.map(({ that }) => that), ...results.map(({ value }) => value)].some((path) =>
    /\.(lag|idle)/.test(path),
  );
  const next = variants[variants.findIndex(({ id }) => id === variantOf(setup)) + 1];
  return (
    <>
      {ending && (
        <Expectations ending={ending} wasChanged={Boolean(setup.run.commands?.length)}>
          {next && (
            <div class="row">
              <Buttons actions={[{ label: `Next variant: ${next.name}`, run: () => playVariant(player, next.id) }]} />
            </div>
          )}
        </Expectations>
      )}
      {isCompared && <Results outcomes={outcomes} labels={results.map(({ label }) => label)} hasLag={isAboutLag} />}
      {isAboutLag && !(isCompared && outcomes.length > 1) && (
        <LagOfGroups view={view} length_us={player.length_us.value} />
      )}
      <NarrationHistory player={player} view={view} />
    </>
  );
}
