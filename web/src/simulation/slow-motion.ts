// While the user reads a narration step, the run continues in slow motion.

import type { Event, Filter } from "../contract";
import { isMotionReduced } from "../shell/preferences";
import { goTo } from "./connect";
import type { Simulation } from "./simulation";
import { isSlowMotion, type View } from "./view";

/** Slow motion is never faster than this many simulated seconds per real second. */
const MAX_SPEED = 0.5;
/** Slow motion is this many times faster while the network is idle, which leaves more of a hold for the messages. */
const IDLE_HASTE = 6;
/** Keeps the speed finite at the very end of a hold. */
const MIN_REMAINING_MS = 50;
/** A shorter span of simulated time is not worth playing. */
const MIN_SPAN_US = 100;
/** A headline that would be replaced by a narration step within this time is skipped, because it would only flash. */
const FLASH_US = 400_000;
/**
 * Looking ahead runs the simulation past the user's position, and a command at that position then has to replay the
 * whole run. With more events than this, a replay takes too long. Playback then looks ahead only `SHORT_LOOKAHEAD_US`,
 * which a command can skip unnoticed.
 */
const LONG_RUN_EVENTS = 10_000;
const SHORT_LOOKAHEAD_US = 30_000;

/** What narrated playback needs to know about a scene. */
export interface Story {
  /** The events that may be narration steps. */
  filters(view: View): Filter[] | undefined;
  /** Whether playback holds or pauses at `view.event`. */
  isStep(view: View): boolean;
  /** The narration without the numbers that change continuously. */
  headline(view: View): string;
}

/** Spreads the simulated time up to the next narration step over a hold. With reduced motion, a hold is a pause. */
export class SlowMotion {
  private holdUntil = 0;
  /** The simulated time at the end of the hold, once it is planned. */
  private end_us?: number;

  constructor(
    private readonly sim: Simulation,
    private readonly story: Story,
  ) {}

  get isHolding() {
    return performance.now() < this.holdUntil;
  }

  holdFor(hold_ms: number) {
    this.holdUntil = performance.now() + hold_ms;
    this.forgetPlan();
  }

  forgetPlan() {
    this.end_us = undefined;
  }

  /** Returns the speed for the rest of the hold. */
  async speedFrom(view: View): Promise<number> {
    if (isMotionReduced.value) return 0;
    const remaining_ms = () => Math.max(this.holdUntil - performance.now(), MIN_REMAINING_MS);
    this.end_us ??= await findEnd(this.sim, this.story, view, remaining_ms());
    return (this.end_us - view.t_us) / (remaining_ms() * 1000);
  }

  /** Plays `elapsed_us` of real time. Returns nothing if no simulated time is left. */
  async advance(from: View, elapsed_us: number): Promise<View | undefined> {
    const speed = await this.speedFrom(from);
    const haste = isSlowMotion(from) && from.messages.length === 0 ? IDLE_HASTE : 1;
    const t_us = Math.min(from.t_us + Math.ceil(elapsed_us * speed * haste), this.end_us ?? 0);
    return t_us > from.t_us ? { ...(await viewAt(this.sim, t_us)), speed } : undefined;
  }
}

/** Moves to `t_us`, or to the next narration step if that is earlier. */
export async function advanceToStep(sim: Simulation, story: Story, from: View, t_us: number): Promise<View> {
  const events: Event[] = [];
  let view = from;
  do {
    view = await sim.view((await sim.sendRequest("go", { t_us, stop: story.filters(view) })).frame, false);
    events.push(...view.events);
  } while (view.stopped === "event" && !story.isStep(view));
  return { ...view, events };
}

/**
 * Returns the time that slow motion should reach after `hold_ms`. That is just before the next narration step, or
 * earlier if the headline would change while the user is reading it. Does not change the position.
 */
async function findEnd(sim: Simulation, story: Story, from: View, hold_ms: number): Promise<number> {
  const limit_us = from.seq > LONG_RUN_EVENTS ? SHORT_LOOKAHEAD_US : hold_ms * 1000 * MAX_SPEED;
  const next = await advanceToStep(sim, story, from, from.t_us + Math.floor(limit_us));
  const headline = story.headline(from);
  let span_us = next.t_us - 1 - from.t_us;
  while (span_us >= MIN_SPAN_US && story.headline(await viewAt(sim, from.t_us + span_us)) !== headline)
    span_us = Math.floor(span_us * (span_us > FLASH_US ? 0.7 : 0.3));
  await viewAt(sim, from.t_us, from.seq);
  return from.t_us + (span_us >= MIN_SPAN_US ? span_us : 0);
}

/** If `view` has a new headline that a narration step is about to replace, moves on to that step. */
export async function skipFlash(sim: Simulation, story: Story, before: View, view: View): Promise<View> {
  if (view.stopped !== "time" || view.seq > LONG_RUN_EVENTS || story.headline(view) === story.headline(before))
    return view;
  const next = await advanceToStep(sim, story, view, view.t_us + FLASH_US);
  if (next.stopped === "event") return { ...next, events: [...view.events, ...next.events] };
  await viewAt(sim, view.t_us, view.seq);
  return view;
}

/** Returns whether a command should first skip to the end of the recording, to avoid a long replay. */
export const shouldCatchUp = ({ seq, t_us, recorded_us }: View) =>
  seq > LONG_RUN_EVENTS && t_us < recorded_us && recorded_us - t_us <= SHORT_LOOKAHEAD_US;

const viewAt = async (sim: Simulation, t_us: number, seq?: number) =>
  sim.view(await goTo(sim.sendRequest, { t_us, seq }), false);
