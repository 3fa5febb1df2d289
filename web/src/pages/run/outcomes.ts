// Computes the outcome of each variant of a scenario, by playing it in a second simulation with the same seed. For the
// variant being shown, the outcome comes from the user's own run once that run has ended.

import { useEffect, useState } from "preact/hooks";
import type { Ending, Event, Run } from "../../contract";
import { messageOf } from "../../text/format";
import type { SendRequest } from "../../simulation/transport";
import { connect, playScenario } from "../../simulation/connect";
import type { View } from "../../simulation/view";
import { variantOf, type Setup } from "../../simulation/simulation";
import { LAG_SAMPLES } from "./playback";

/** Both `ending` and `failure` are unset while the variant is running. */
interface Played {
  ending?: Ending;
  samples?: Event[];
  failure?: string;
}

export interface VariantOutcome extends Played {
  name: string;
  isOnStage: boolean;
}

export function useOutcomes(setup: Setup | null, view: View, isEnabled: boolean): VariantOutcome[] {
  const [played, setPlayed] = useState<Record<string, Played>>({});
  const { ending } = view.state;
  const variants = (setup?.spec.variants?.length ? setup.spec.variants : [{ id: "", name: "" }]).map(({ id, name }) => {
    const isOnStage = setup !== null && id === variantOf(setup);
    const run: Run = { v: 1, scenario: setup?.run.scenario, seed: setup?.run.seed, variant: id || undefined };
    const key = JSON.stringify(run);
    return {
      name,
      isOnStage,
      run,
      key,
      outcome: isOnStage && ending ? { ending, samples: view.pastEvents } : played[key],
    };
  });
  const due = isEnabled ? variants.find(({ outcome }) => !outcome) : undefined;
  useEffect(() => {
    if (!due) return;
    const connection = connect();
    let isStillDue = true;
    void playToEnd(connection.sendRequest, due.run)
      .catch((error) => ({ failure: messageOf(error) }))
      .then((outcome) => isStillDue && setPlayed((all) => ({ ...all, [due.key]: outcome })));
    return () => {
      isStillDue = false;
      connection.close();
    };
  }, [due?.key]);
  return variants.map(({ name, isOnStage, outcome }) => ({ name, isOnStage, ...outcome }));
}

async function playToEnd(sendRequest: SendRequest, run: Run): Promise<Played> {
  const { state } = await playScenario(sendRequest, run);
  if (!state.ending) return { failure: "With this seed, the scenario does not finish." };
  return { ending: state.ending, samples: (await sendRequest("events", LAG_SAMPLES)).events };
}
