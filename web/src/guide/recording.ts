import { signal } from "@preact/signals";
import type { Details, EventOf, Frame, Run } from "../contract";
import { duration, reason, SECOND } from "../words/format";
import { travel } from "../world/connect";
import { World } from "../world/world";
import type { Beat, Moment, Script } from "./script";

/** What came of a beat that says something. */
export interface Step {
  beat: Beat;
  caption: string;
  ink: string | null;
  moment: Moment;
  /** A moment for each second since the step before, so that rings drain and lag grows on the way. */
  approach: Moment[];
}

const LONGEST_WAIT_US = 90 * SECOND;

/**
 * A script's run through a real world. The world runs ahead of the reader and is given back at the last beat: a node has few worlds, and
 * a reader stays for minutes.
 */
export class Recording {
  readonly steps = signal<Step[]>([]);
  readonly failure = signal<string | null>(null);
  /** The whole run, at its last moment, once it is over. */
  readonly run = signal<Run | null>(null);
  private hasBegun = false;

  private static readonly known = new WeakMap<Script, Recording>();

  /** Figures that show parts of one script share its recording. */
  static of(script: Script): Recording {
    const recording = this.known.get(script) ?? new Recording(script);
    this.known.set(script, recording);
    return recording;
  }

  private constructor(private readonly script: Script) {}

  /** Does nothing the second time, unless the first has failed. */
  async begin() {
    if (this.hasBegun) return;
    this.hasBegun = true;
    this.failure.value = null;
    this.steps.value = [];
    const world = new World();
    try {
      await this.record(world);
    } catch (error) {
      this.hasBegun = false;
      this.failure.value = reason(error);
    } finally {
      world.disconnect();
    }
  }

  private async record(world: World) {
    let moment = momentOf(await world.begin({ v: 1, spec: this.script.spec }));
    let passed: Moment[] = [];
    for (const beat of this.script.beats) {
      const before = moment;
      for await (moment of perform(world, beat, before)) passed.push(moment);
      const { say, ink = null } = beat;
      if (!say) continue;
      const caption = typeof say === "function" ? say(moment, before) : say;
      const step = { beat, caption, ink: typeof ink === "function" ? ink(moment) : ink, moment, approach: passed.slice(0, -1) };
      this.steps.value = [...this.steps.value, step];
      passed = [];
    }
    this.run.value = { v: 1, ...world.setup.value?.run, t_us: moment.t_us };
  }
}

/** Yields a moment a second, and last the one that the beat waits for. */
async function* perform(world: World, { do: commands = [], until = 0 }: Beat, from: Moment) {
  for (const command of commands) await world.command(command);
  // A command passes the events of its own instant, and the beat may wait for one of them.
  if (commands.length > 0) await travel(world.ask, { t_us: from.t_us, seq: from.seq });
  const end_us = from.t_us + (typeof until === "number" ? until : LONGEST_WAIT_US);
  const stop = typeof until === "object" ? [until] : undefined;
  let moment = from;
  do {
    const { frame } = await world.ask("go", { t_us: Math.min(end_us, nextSecond(from.t_us, moment.t_us)), stop });
    moment = momentOf(frame, moment);
    if (frame.stopped === "busy") continue;
    yield moment;
    if (typeof until === "function" ? until(moment) : frame.stopped === "event") return;
  } while (moment.t_us < end_us && moment.stopped !== "limit");
  if (typeof until !== "number") throw new Error(`Its next step did not happen within ${duration(LONGEST_WAIT_US)} of the run.`);
}

/** Counts from the beat's beginning, so that a move that was cut short changes nothing in the run. */
const nextSecond = (from_us: number, t_us: number) => t_us + SECOND - ((t_us - from_us) % SECOND);

function momentOf(frame: Frame, before?: Moment): Moment {
  const recalled = [...(before?.recalled ?? []), ...frame.events.filter(({ level }) => level !== "trace")];
  return {
    ...frame,
    recalled,
    rec: null,
    isJump: true,
    billing: frame.state.groups.find(({ id }) => id === "billing"),
    partition: (id) => frame.state.topics[0]?.partitions[id] ?? lacks(`partition ${id}`),
    last: <K extends keyof Details>(kind: K) => (recalled.findLast((event) => event.kind === kind) ?? lacks(`event ${kind}`)) as EventOf<K>,
  };
}

function lacks(what: string): never {
  throw new Error(`The run has no ${what}.`);
}
