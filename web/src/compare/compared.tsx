// Shows two runs at the same simulated time, one above the other. Without a scenario's story, their most severe
// difference is narrated and highlighted.

import type { ComponentType } from "preact";
import { useContext } from "preact/hooks";
import { ConsumerResults } from "../closeups/results";
import type { HiddenPart } from "../cluster/layout";
import { ClusterStage } from "../cluster/stage";
import { ClusterTables } from "../cluster/tables";
import type { Event, Frame } from "../contract";
import { CommandContext } from "../controls/commands";
import { Setting } from "../controls/setting";
import { SelectionContext } from "../marks/drawing";
import { HalfHeight } from "../marks/height";
import { Section } from "../panel/facts";
import { LogScroller } from "../panel/log-scroller";
import { SelectionDetails } from "../panel/selection";
import { isTextMode } from "../shell/preferences";
import { duration, type NarrationText } from "../text/format";
import type { Player } from "../simulation/player";
import type { RunReader } from "../simulation/run-reader";
import { comparisonVariantsOf } from "../simulation/variants";
import type { Comparison, StageProps, View } from "../simulation/view";
import { differences, type Difference } from "./differences";
import type { OtherRun } from "./other-run";
import "./compare.css";

const LISTED = 5;

function between({ own, other, otherShortlyAfter }: Comparison): Difference[] {
  const lasting = new Set(differences(own.state, otherShortlyAfter).map(({ own }) => own));
  return differences(own.state, other.state).filter(({ own }) => lasting.has(own));
}

const sentences = ({ own, other }: Difference): NarrationText => [`Above, ${own}.`, `Below, ${other}.`];

/** A scenario keeps its story, which describes the upper run. The captions of the drawings then give the difference. */
export function narrateComparison(comparison: Comparison, { state }: View): NarrationText {
  const [[mostSevere], story] = [between(comparison), state.narration?.text];
  if (story) return [`Above: ${story[0]}`, story[1]];
  return mostSevere
    ? sentences(mostSevere)
    : [
        "The two runs do not differ significantly at this point.",
        "They share a seed and a clock. Differences will be highlighted.",
      ];
}

export async function toggleComparison(player: Player) {
  const [first] = comparisonVariantsOf(player.setup);
  if (first) await player.compare(player.view.value?.comparison ? null : first.id);
  else
    player.notice.value =
      "Change a setting or inject a fault first. Then compare the run with and without that change.";
}

interface TwoStagesProps {
  player: Player;
  otherRun: OtherRun;
  view: View;
  comparison: Comparison;
  /** Replaces the cluster drawing. It must fit in half of the drawing area, and receives no past events. */
  Stage?: ComponentType<StageProps>;
}

export function TwoStages({ player, otherRun, view, comparison, Stage }: TwoStagesProps) {
  const { otherVariant, own, other } = comparison;
  const sendCommands = useContext(CommandContext);
  const [difference] = between(comparison);
  const step = view.state.narration?.text ? view.state.narration : null;
  const note = (claim?: string) => step && claim && <small>{claim.replace(/^the\b/, "The")}.</small>;
  const hide: HiddenPart[] = /^(ctrl|coordinator|txn|registry)/.test(step?.highlight ?? "") ? [] : ["controlRoles"];
  if (player.setup?.spec.stage === "groups") hide.push("producers");
  const stage = (frame: Frame, events: Event[], run: RunReader) => {
    if (isTextMode.value) return <ClusterTables state={frame.state} />;
    const shown: View = { ...frame, events, pastEvents: [], rec: null, isJump: view.isJump, speed: view.speed };
    // Each run highlights the subject of its own step, which may be a different broker.
    const isAtStep = step && frame.state.narration?.id === step.id;
    const highlight = (isAtStep ? frame.state.narration?.highlight : difference?.highlight) ?? null;
    return (
      <HalfHeight>
        {Stage ? (
          <Stage view={shown} highlight={highlight} />
        ) : (
          <ClusterStage
            state={frame.state}
            t_us={frame.t_us}
            highlight={highlight}
            tracked={frame.tracked}
            passed={shown}
            hide={hide}
          />
        )}
        <LogScroller state={frame.state} inspect={() => run} />
      </HalfHeight>
    );
  };
  const choices = [
    ...comparisonVariantsOf(player.setup).map(({ id, name }) => ({ value: id, label: name })),
    { value: "", label: "stop comparing" },
  ];
  return (
    <>
      <section class="compared" aria-label={`Above: ${otherVariant.ownName}`}>
        <header>
          <p>
            Above: <b>{otherVariant.ownName}</b>. {note(difference?.own)}
          </p>
          <ConsumerResults state={own.state} />
        </header>
        {stage(own, view.events, player)}
      </section>
      <section class="compared" aria-label={`Below: ${otherVariant.name}`}>
        <header>
          <p>
            Below:{" "}
            <Setting
              name="Compared with"
              value={otherVariant.id}
              choices={choices}
              onChange={(id) => player.compare(id || null)}
            />
            {other.t_us > own.t_us && `, ${duration(other.t_us - own.t_us)} later`}. {note(difference?.other)}
          </p>
          <ConsumerResults state={other.state} />
        </header>
        <SelectionContext.Provider value={otherRun.selected}>
          <CommandContext.Provider value={otherVariant.sharesCommands ? sendCommands : null}>
            {stage(other, other.events, otherRun)}
          </CommandContext.Provider>
        </SelectionContext.Provider>
      </section>
    </>
  );
}

/** Describes what is selected in the lower run. */
export function OtherSelection({
  run,
  comparison: { other, otherVariant },
}: {
  run: OtherRun;
  comparison: Comparison;
}) {
  return (
    <SelectionDetails
      state={other.state}
      t_us={other.t_us}
      selected={run.selected}
      run={run}
      note={otherVariant.name}
    />
  );
}

export function FurtherDifferences({ comparison }: { comparison: Comparison }) {
  const further = between(comparison).slice(1);
  if (further.length === 0) return null;
  return (
    <Section title="Other differences">
      {further.slice(0, LISTED).map((difference) => (
        <p>{sentences(difference).join(" ")}</p>
      ))}
      {further.length > LISTED && <p>And {further.length - LISTED} more.</p>}
    </Section>
  );
}
