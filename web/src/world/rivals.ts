// The runs that a run can be compared with. Each has the same seed, and differs in one thing.

import type { Frame, Run, State } from "../contract";
import { nameOf } from "../words/names";
import { travel } from "./connect";
import { variantOf, World, type Setup } from "./world";

export interface Rival {
  /** What a link calls it. */
  id: string;
  name: string;
  /** What the person's own run is called beside it. */
  ownName: string;
  run: Run;
}

/** Two runs after all events of one instant. */
export interface Comparison {
  rival: Rival;
  own: Frame;
  other: Frame;
  /** The other run a moment later. An election that comes a millisecond later there is no difference to tell. */
  otherSoon: State;
}

const MOMENT_US = 50_000;

/** A scenario's other variants, the run without its last setting, and the run without any command. */
export function rivalsOf(setup: Setup | null): Rival[] {
  if (!setup) return [];
  const { run, spec } = setup;
  const [variants, commands] = [(run.scenario && spec.variants) || [], run.commands ?? []];
  const own = variants.find(({ id }) => id === variantOf(setup));
  const rivals = variants
    .filter((variant) => variant !== own)
    .map(({ id, name }): Rival => ({ id, name, ownName: own?.name ?? "", run: { ...run, variant: id } }));
  const without = (id: string, what: string, kept: Run["commands"]) =>
    rivals.push({ id, name: `without ${what}`, ownName: `with ${what}`, run: { ...run, commands: kept } });
  const index = commands.findLastIndex(({ cmd }) => cmd.type === "set");
  const setting = commands[index]?.cmd;
  if (setting?.type === "set") {
    const { key, value, target } = setting;
    without(
      "unset",
      `${key}=${value && typeof value === "object" ? value.dist : value} for ${nameOf(target)}`,
      commands.toSpliced(index, 1),
    );
  }
  if (commands.length > (setting ? 1 : 0)) without("untouched", "what you did", []);
  return rivals;
}

/** A second world, which plays a rival on the clock of the first. */
export class Twin {
  private readonly world = new World();

  async beside(first: World, now: Frame, rival: Rival): Promise<Comparison> {
    const { t_us } = now;
    if (JSON.stringify(rival.run) !== JSON.stringify(this.world.setup.value?.run)) await this.world.begin(rival.run);
    const other = await travel(this.world.ask, { t_us });
    if (other.t_us < t_us) throw new Error("The other run has reached its limit.");
    // The first world may stand between two events of the instant.
    const [own, soon] = await Promise.all([peek(first, now, t_us), peek(this.world, other, t_us + MOMENT_US)]);
    return { rival, own, other, otherSoon: soon.state };
  }

  disconnect() {
    this.world.disconnect();
  }
}

/** Looks at a later time, and leaves the world where it was. */
async function peek(world: World, now: Frame, t_us: number): Promise<Frame> {
  const later = await travel(world.ask, { t_us });
  if (later.seq !== now.seq || later.t_us !== now.t_us) await travel(world.ask, { t_us: now.t_us, seq: now.seq });
  return later;
}
