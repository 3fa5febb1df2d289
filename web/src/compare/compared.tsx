// Two runs on one clock, one under the other. The story tells their gravest difference, and that is what is in ink.

import type { Omission } from "../cluster/plan";
import { ClusterStage } from "../cluster/stage";
import { ClusterTables } from "../cluster/tables";
import type { Event, Frame } from "../contract";
import { Setting } from "../controls/setting";
import { Picking } from "../marks/drawing";
import { Section } from "../panel/facts";
import { isTextMode } from "../shell/preferences";
import type { Say } from "../words/format";
import type { Player } from "../world/player";
import { rivalsOf, type Comparison } from "../world/rivals";
import type { View } from "../world/view";
import { differences, type Difference } from "./differences";
import "./compare.css";

const LISTED = 5;

function between({ own, other, otherSoon }: Comparison): Difference[] {
  const lasting = new Set(differences(own.state, otherSoon).map(({ own }) => own));
  return differences(own.state, other.state).filter(({ own }) => lasting.has(own));
}

const sentences = ({ own, other }: Difference): Say => [`Above, ${own}.`, `Below, ${other}.`];

export function tellComparison(comparison: Comparison): Say {
  const [gravest] = between(comparison);
  return gravest
    ? sentences(gravest)
    : ["The two runs are much alike at this moment.", "They have one seed and one clock. Ink will show where they part."];
}

export async function toggleComparison(player: Player) {
  const [first] = rivalsOf(player.setup);
  if (first) await player.compare(player.view.value?.comparison ? null : first.id);
  else player.notice.value = "Change a setting or break something first. Then you can compare the run with and without it.";
}

export function TwoStages({ player, view, comparison }: { player: Player; view: View; comparison: Comparison }) {
  const { rival, own, other } = comparison;
  const ink = between(comparison)[0]?.ink ?? null;
  const hide: Omission[] = ["deciders", "unbuilt"];
  if (player.setup?.spec.stage === "groups") hide.push("producers");
  const stage = ({ state, t_us }: Frame, events: Event[]) =>
    isTextMode.value ? (
      <ClusterTables state={state} />
    ) : (
      <ClusterStage state={state} t_us={t_us} ink={ink} passed={{ events, isJump: view.isJump }} hide={hide} isTight />
    );
  const choices = [...rivalsOf(player.setup).map(({ id, name }) => ({ value: id, label: name })), { value: "", label: "stop comparing" }];
  return (
    <>
      <section class="compared" aria-label={`Above: ${rival.ownName}`}>
        <p>
          Above: <b>{rival.ownName}</b>. <small>{own.state.story?.say[0]}</small>
        </p>
        {stage(own, view.events)}
      </section>
      <section class="compared" aria-label={`Below: ${rival.name}`}>
        <p>
          Below: <Setting name="Compared with" value={rival.id} choices={choices} onChange={(id) => player.compare(id || null)} />.{" "}
          <small>{other.state.story?.say[0]}</small>
        </p>
        {/* The panel and its actions are those of the upper run. */}
        <Picking.Provider value={null}>{stage(other, other.events)}</Picking.Provider>
      </section>
    </>
  );
}

export function FurtherDifferences({ comparison }: { comparison: Comparison }) {
  const further = between(comparison).slice(1);
  if (further.length === 0) return null;
  return (
    <Section title="What else differs">
      {further.slice(0, LISTED).map((difference) => (
        <p>{sentences(difference).join(" ")}</p>
      ))}
      {further.length > LISTED && <p>And {further.length - LISTED} more.</p>}
    </Section>
  );
}
