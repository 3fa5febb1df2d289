import { signal } from "@preact/signals";
import type { Details, EventOf, Frame, Run } from "../contract";
import { duration, messageOf, SECOND } from "../text/format";
import { goTo } from "../simulation/connect";
import { Simulation } from "../simulation/simulation";
import type { NarrationStep, Moment, Script } from "./script";

/** The result of a narration step that has text. */
export interface RecordedStep {
  narrationStep: NarrationStep;
  caption: string;
  highlight: string | null;
  moment: Moment;
  /** One moment per second since the previous step, used to animate session rings and lag. */
  approach: Moment[];
}

const MAX_WAIT_US = 90 * SECOND;

/**
 * The recorded result of running a script in a simulation. A node allows only a few simulations at once, so the
 * simulation runs ahead of playback and closes after the last step, instead of staying open while the user reads.
 */
export class Recording {
  readonly steps = signal<RecordedStep[]>([]);
  readonly failure = signal<string | null>(null);
  /** The complete run, positioned at its end. `null` until the recording has finished. */
  readonly run = signal<Run | null>(null);
  private hasStarted = false;

  private static readonly known = new WeakMap<Script, Recording>();

  /** Returns the script's recording. Figures that use the same script share one recording. */
  static of(script: Script): Recording {
    const recording = this.known.get(script) ?? new Recording(script);
    this.known.set(script, recording);
    return recording;
  }

  private constructor(private readonly script: Script) {}

  /** Starts recording. A later call retries if the previous attempt failed, and otherwise does nothing. */
  async begin() {
    if (this.hasStarted) return;
    this.hasStarted = true;
    this.failure.value = null;
    this.steps.value = [];
    const sim = new Simulation();
    try {
      await this.record(sim);
    } catch (error) {
      this.hasStarted = false;
      this.failure.value = messageOf(error);
    } finally {
      sim.disconnect();
    }
  }

  private async record(sim: Simulation) {
    let moment = momentOf(await sim.begin({ v: 1, spec: this.script.spec }));
    let passed: Moment[] = [];
    for (const narrationStep of this.script.narrationSteps) {
      const before = moment;
      for await (moment of perform(sim, narrationStep, before)) passed.push(moment);
      const { text, highlight = null } = narrationStep;
      if (!text) continue;
      const caption = typeof text === "function" ? text(moment, before) : text;
      const step = {
        narrationStep,
        caption,
        highlight: typeof highlight === "function" ? highlight(moment) : highlight,
        moment,
        approach: passed.slice(0, -1),
      };
      this.steps.value = [...this.steps.value, step];
      passed = [];
    }
    this.run.value = { v: 1, ...sim.setup.value?.run, t_us: moment.t_us };
  }
}

/** Executes a step. Yields one moment per simulated second, ending with the moment that the step waits for. */
async function* perform(sim: Simulation, { do: commands = [], until = 0 }: NarrationStep, from: Moment) {
  for (const command of commands) await sim.command(command);
  // A command moves the simulation past all events at the current time. Go back, because the step may be waiting for
  // one of those events.
  if (commands.length > 0) await goTo(sim.sendRequest, { t_us: from.t_us, seq: from.seq });
  const end_us = from.t_us + (typeof until === "number" ? until : MAX_WAIT_US);
  const stop = typeof until === "object" ? [until] : undefined;
  let moment = from;
  do {
    const { frame } = await sim.sendRequest("go", { t_us: Math.min(end_us, nextSecond(from.t_us, moment.t_us)), stop });
    moment = momentOf(frame, moment);
    if (frame.stopped === "busy") continue;
    yield moment;
    if (typeof until === "function" ? until(moment) : frame.stopped === "event") return;
  } while (moment.t_us < end_us && moment.stopped !== "limit");
  if (typeof until !== "number")
    throw new Error(`The next step did not occur within ${duration(MAX_WAIT_US)} of simulated time.`);
}

/**
 * Returns the next time that is a whole number of seconds after `from_us`, the start of the step. Counting from there
 * keeps the recorded times the same even if a `go` request returns early.
 */
const nextSecond = (from_us: number, t_us: number) => t_us + SECOND - ((t_us - from_us) % SECOND);

function momentOf(frame: Frame, before?: Moment): Moment {
  const pastEvents = [...(before?.pastEvents ?? []), ...frame.events.filter(({ level }) => level !== "trace")];
  return {
    ...frame,
    pastEvents,
    rec: null,
    isJump: true,
    billing: frame.state.groups.find(({ id }) => id === "billing"),
    group: (id) => frame.state.groups.find((group) => group.id === id) ?? throwMissing(`group ${id}`),
    partition: (id) =>
      frame.state.topics.find((topic) => topic.id === "orders")?.partitions[id] ?? throwMissing(`partition ${id}`),
    last: <K extends keyof Details>(kind: K) =>
      (pastEvents.findLast((event) => event.kind === kind) ?? throwMissing(`event ${kind}`)) as EventOf<K>,
  };
}

function throwMissing(what: string): never {
  throw new Error(`The run has no ${what}.`);
}
