import { toggleComparison } from "../../compare/compared";
import { Buttons } from "../../controls/action";
import { Setting } from "../../controls/setting";
import { Scene } from "../../frame/scene";
import { LagOfGroups } from "../../panel/lag";
import type { PageProps } from "../../shell/route";
import type { Say } from "../../words/format";
import { writeLink } from "../../world/permalink";
import type { Player } from "../../world/player";
import { useScenePlayer } from "../../world/use-player";
import type { View } from "../../world/view";
import { variantOf } from "../../world/world";
import { Guess, StorySoFar } from "./acts";
import { DIRECTOR, readingTime, STAGES, tell } from "./director";
import { Expectations, Next, Results } from "./ending";
import { useOutcomes } from "./outcomes";
import "./run.css";

const begin = (player: Player) => player.play(player.view.value ? readingTime(player.view.value) : 0);

export default function Page({ slug = "kafka-101" }: PageProps) {
  const player = useScenePlayer({ v: 1, scenario: slug }, DIRECTOR, begin);
  const spec = player.setup?.spec;
  const Stage = STAGES[`../${spec?.stage ?? "cluster"}/stage.tsx`]?.default;
  const story = (view: View): Say => tell(view)?.say ?? [`${spec?.name}.`, spec?.summary ?? ""];
  return (
    <Scene
      player={player}
      title={spec?.name ?? "Scenario"}
      story={story}
      stage={(view) => Stage && <Stage view={view} ink={tell(view)?.ink ?? null} />}
      settings={(view) => <Progress player={player} view={view} />}
      panel={(view) => <Findings player={player} view={view} />}
    />
  );
}

async function playVariant(player: Player, variant: string) {
  const refusal = await player.restart({ variant });
  if (refusal) return refusal;
  begin(player);
  return history.replaceState(null, "", await writeLink(location.pathname, { variant, seed: player.setup?.run.seed }));
}

/** The settings sentence: which story this is, how far it has come, and its variant. */
function Progress({ player, view: { state, comparison } }: { player: Player; view: View }) {
  if (!player.setup) return null;
  const { name, acts = [], variants = [] } = player.setup.spec;
  const variant = variantOf(player.setup);
  const told = acts.filter(({ say }) => say);
  const reached = told.findIndex(({ id }) => id === state.story?.id) + 1;
  return (
    <>
      <b>{name}</b>, {state.ending ? "the end" : `act ${Math.max(1, reached)} of ${told.length}`}.{" "}
      {variants.length > 1 && (
        <>
          The variant is{" "}
          <Setting
            name="Variant"
            value={variant}
            choices={variants.map(({ id, name }) => ({ value: id, label: name }))}
            onChange={(id) => playVariant(player, id)}
          />
          .{" "}
          <button class="word" onClick={() => toggleComparison(player)}>
            {comparison ? "Stop comparing" : "Compare"}
          </button>
          .
        </>
      )}{" "}
      {state.ending && <Next slug={player.setup.run.scenario} />}
      <Guess player={player} acts={told} now={told[reached - 1]} />
    </>
  );
}

function Findings({ player, view }: { player: Player; view: View }) {
  const { setup } = player;
  const { ending } = view.state;
  const isCompared = Boolean(view.comparison ?? ending);
  const outcomes = useOutcomes(setup, view, isCompared);
  if (!setup) return null;
  const { expect = [], results = [], variants = [] } = setup.spec;
  const isAboutLag = [...expect.map(({ that }) => that), ...results.map(({ value }) => value)].some((path) => /\.(lag|idle)/.test(path));
  const next = variants[variants.findIndex(({ id }) => id === variantOf(setup)) + 1];
  return (
    <>
      {ending && (
        <Expectations ending={ending} wasChanged={Boolean(setup.run.commands?.length)}>
          {next && (
            <div class="row">
              <Buttons actions={[{ label: `Now try: ${next.name}`, run: () => playVariant(player, next.id) }]} />
            </div>
          )}
        </Expectations>
      )}
      {isCompared && <Results outcomes={outcomes} labels={results.map(({ label }) => label)} hasLag={isAboutLag} />}
      {isAboutLag && !(isCompared && outcomes.length > 1) && <LagOfGroups view={view} length_us={player.length_us.value} />}
      <StorySoFar player={player} view={view} />
    </>
  );
}
