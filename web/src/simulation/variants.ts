// The variants that a run can be compared with. Each uses the same seed, and differs either in its scenario variant or
// in its commands.

import type { Frame, Keys, Run } from "../contract";
import { nameOf } from "../text/names";
import { goTo } from "./connect";
import { variantOf, type Simulation, type Setup } from "./simulation";
import type { Comparison, ComparisonVariant } from "./view";

const LOOKAHEAD_US = 50_000;
/** If two runs start a step within this time, they differ only in the timing of their messages. */
const SAME_STEP_US = 500_000;

/** Returns the scenario's other variants, the run without its last setting change, and the run without any commands. */
export function comparisonVariantsOf(setup: Setup | null): ComparisonVariant[] {
  if (!setup) return [];
  const { run, spec } = setup;
  const [variants, commands] = [(run.scenario && spec.variants) || [], run.commands ?? []];
  const own = variants.find(({ id }) => id === variantOf(setup));
  const otherVariants = variants
    .filter((variant) => variant !== own)
    .map(({ id, name }): ComparisonVariant => ({
      id,
      name,
      ownName: own?.name ?? "",
      sharesCommands: true,
      run: { ...run, variant: id },
    }));
  const without = (id: string, what: string, kept: Run["commands"]) =>
    otherVariants.push({ id, name: `without ${what}`, ownName: `with ${what}`, run: { ...run, commands: kept } });
  const index = commands.findLastIndex(({ cmd }) => cmd.type === "set");
  const setting = commands[index]?.cmd;
  if (setting?.type === "set") {
    const { key, value, target } = setting;
    without(
      "unset",
      `${key}=${value && typeof value === "object" ? (value as Keys).dist : value} for ${nameOf(target)}`,
      commands.toSpliced(index, 1),
    );
  }
  if (commands.length > (setting ? 1 : 0)) without("untouched", "your changes", []);
  return otherVariants;
}

/** Runs the compared variant in a second simulation, whose clock is kept in sync with the user's run. */
export class ComparisonRunner {
  constructor(private readonly sim: Simulation) {}

  async compareAt(first: Simulation, now: Frame, otherVariant: ComparisonVariant): Promise<Comparison> {
    const { t_us } = now;
    if (JSON.stringify(otherVariant.run) !== JSON.stringify(this.sim.setup.value?.run))
      await this.sim.begin(otherVariant.run);
    const atSameTime = await goTo(this.sim.sendRequest, { t_us });
    if (atSameTime.t_us < t_us) throw new Error("The other run has reached its limit.");
    const other = await this.alignWithStep(atSameTime, now);
    // `now` may lie between two events with the same timestamp, so peek at the frame after the last event at that time.
    const [own, soon] = await Promise.all([peek(first, now, t_us), peek(this.sim, other, other.t_us + LOOKAHEAD_US)]);
    return { otherVariant, own, other, otherShortlyAfter: soon.state };
  }

  /** Moves the other run on to the step that `own` has just reached, if it gets there soon. */
  private async alignWithStep(other: Frame, own: Frame): Promise<Frame> {
    const step = own.state.narration;
    if (!step || step.id === other.state.narration?.id || own.t_us > step.t_us + SAME_STEP_US) return other;
    const stop = [{ kinds: ["scenario.step"], d: { id: step.id } }];
    const found = await goTo(this.sim.sendRequest, { t_us: step.t_us + SAME_STEP_US, stop });
    const aligned = await goTo(this.sim.sendRequest, { t_us: found.stopped === "event" ? found.t_us : other.t_us });
    return { ...aligned, events: other.events };
  }
}

/** Returns the frame at a later time, then restores the simulation's position. */
async function peek(sim: Simulation, now: Frame, t_us: number): Promise<Frame> {
  const later = await goTo(sim.sendRequest, { t_us });
  if (later.seq !== now.seq || later.t_us !== now.t_us) await goTo(sim.sendRequest, { t_us: now.t_us, seq: now.seq });
  return later;
}
