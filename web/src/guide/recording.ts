import { signal } from "@preact/signals";
import type { Frame, Run } from "../contract";
import { range } from "../marks/geometry";
import { duration, messageOf, SECOND } from "../text/format";
import { goTo, type Move } from "../simulation/connect";
import { Simulation } from "../simulation/simulation";
import { momentOf, type NarrationStep, type Moment, type Script } from "./script";

/** The result of a narration step that has text. */
export interface RecordedStep {
  narrationStep: NarrationStep;
  caption: string;
  highlight: string | null;
  moment: Moment;
  /** The frames between the previous step and this one. */
  approach: { moment: Moment; isMessage: boolean }[];
  /** The run, with the commands up to this step. */
  run: Run;
}

const MAX_WAIT_US = 90 * SECOND;
/** The events at which a record moves from one machine to another. */
export const MESSAGES = ["producer.request", "log.appended", "log.copied", "producer.acked", "consumer.polled"];
const MIN_TICK_US = SECOND / 4;
const MAX_TICKS = 20;

/**
 * The recorded result of running a script in a simulation. A node allows only a few simulations at once, so the
 * simulation runs ahead of playback and closes after the last step, instead of staying open while the user reads.
 */
export class Recording {
  readonly steps = signal<RecordedStep[]>([]);
  readonly failure = signal<string | null>(null);
  private attempt: Promise<void> | null = null;

  private static readonly known = new WeakMap<Script, Recording>();

  /** Returns the script's recording. Figures that use the same script share one recording. */
  static of(script: Script): Recording {
    const recording = this.known.get(script) ?? new Recording(script);
    this.known.set(script, recording);
    return recording;
  }

  private constructor(readonly script: Script) {}

  /** Records the script, unless that has been done or is in progress. Retries if the previous attempt failed. */
  begin(): Promise<void> {
    return (this.attempt ??= this.record());
  }

  private async record() {
    this.failure.value = null;
    this.steps.value = [];
    const sim = new Simulation();
    try {
      for await (const step of record(sim, this.script)) this.steps.value = [...this.steps.value, step];
    } catch (error) {
      this.attempt = null;
      this.failure.value = messageOf(error);
    } finally {
      sim.disconnect();
    }
  }
}

/** Runs a script, and yields each step that has text. */
export async function* record(sim: Simulation, script: Script): AsyncGenerator<RecordedStep> {
  let moment = momentAt(await sim.begin({ v: 1, spec: script.spec }));
  let previous: Moment | undefined;
  for (const narrationStep of script.narrationSteps) {
    const before = moment;
    moment = await perform(sim, narrationStep, before);
    const { text, highlight = null } = narrationStep;
    if (!text) continue;
    const { approach = [], events = [] } = previous ? await sample(sim, previous, moment) : {};
    yield {
      narrationStep,
      caption: typeof text === "function" ? text(moment, before) : text,
      highlight: typeof highlight === "function" ? highlight(moment) : highlight,
      moment: { ...moment, events },
      approach,
      run: { v: 1, ...sim.setup.value?.run },
    };
    previous = moment;
  }
}

/** Executes a step, and returns the moment that it waits for. */
async function perform(sim: Simulation, { do: commands = [], until = 0 }: NarrationStep, from: Moment) {
  for (const command of commands) await sim.command(command);
  // A command moves the simulation past all events at the current time. Go back, because the step may be waiting for
  // one of those events.
  if (commands.length > 0) await goTo(sim.sendRequest, { t_us: from.t_us, seq: from.seq });
  const end_us = from.t_us + (typeof until === "number" ? until : MAX_WAIT_US);
  const stop = typeof until === "object" ? [until] : undefined;
  let moment = from;
  do {
    const { frame } = await sim.sendRequest("go", { t_us: Math.min(end_us, nextSecond(from.t_us, moment.t_us)), stop });
    moment = momentAt(frame, moment);
    if (frame.stopped === "busy") continue;
    if (typeof until === "function" ? until(moment) : frame.stopped === "event") return moment;
  } while (moment.t_us < end_us && moment.stopped !== "limit");
  if (typeof until === "number") return moment;
  throw new Error(`The next step did not occur within ${duration(MAX_WAIT_US)} of simulated time.`);
}

/**
 * Returns the next time that is a whole number of seconds after `from_us`, the start of the step. Counting from there
 * keeps the recorded times the same even if a `go` request returns early.
 */
const nextSecond = (from_us: number, t_us: number) => t_us + SECOND - ((t_us - from_us) % SECOND);

/**
 * Replays the run between two steps, and returns the frames that lead to the second step and the events after the last
 * of those frames. Time advances evenly, except that it stops for the first message of each kind. A message takes
 * milliseconds, so it would otherwise be invisible.
 */
async function sample(sim: Simulation, from: Moment, to: Moment) {
  const between = to.pastEvents.filter(({ seq }) => from.seq < seq && seq < to.seq);
  const messages = MESSAGES.flatMap((kind) => between.find((event) => event.kind === kind) ?? []);
  const ticks = Math.min(MAX_TICKS, Math.ceil((to.t_us - from.t_us) / MIN_TICK_US));
  const moves: Move[] = [
    ...messages.map(({ t_us, seq }) => ({ t_us, seq })).sort((a, b) => a.seq - b.seq),
    ...range(1, ticks).map((tick) => ({ t_us: from.t_us + Math.round(((to.t_us - from.t_us) * tick) / ticks) })),
  ];
  const approach: RecordedStep["approach"] = [];
  await goTo(sim.sendRequest, { t_us: from.t_us, seq: from.seq });
  for (const move of moves.sort((a, b) => a.t_us - b.t_us)) {
    const frame = await goTo(sim.sendRequest, move);
    const pastEvents = to.pastEvents.filter(({ seq }) => seq <= frame.seq);
    approach.push({ moment: momentOf({ ...to, ...frame, pastEvents }), isMessage: move.seq !== undefined });
  }
  const { events } = await goTo(sim.sendRequest, { t_us: to.t_us, seq: to.seq });
  return { approach, events };
}

/** Returns the moment of a frame that follows `before`. */
export function momentAt(frame: Frame, before?: Moment): Moment {
  const pastEvents = [...(before?.pastEvents ?? []), ...frame.events.filter(({ level }) => level !== "trace")];
  return momentOf({ ...frame, pastEvents, rec: null, isJump: true });
}
