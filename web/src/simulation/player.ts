import { computed, signal } from "@preact/signals";
import type { Command, Filter, Frame, Id, Rec, Run, Spec } from "../contract";
import { isGuided } from "../shell/preferences";
import { clock, duration, messageOf, SECOND, withoutAmounts, type NarrationText } from "../text/format";
import { RejectedError, type SendRequest } from "./transport";
import { goTo, goToStep, type Move } from "./connect";
import { comparisonVariantsOf, ComparisonRunner } from "./variants";
import { isSlowMotion, type PlaybackConfig, type View } from "./view";
import { advanceToStep, shouldCatchUp, skipFlash, SlowMotion, type Story } from "./slow-motion";
import type { RunReader } from "./run-reader";
import { Simulation, type Snapshot } from "./simulation";

/** Simulated seconds per real second, or "narrated" to hold (go into slow motion) at each narration step. */
export type Pace = "narrated" | number;
export const SPEEDS = [0.001, 0.01, 0.1, 0.25, 0.5, 1, 2, 5, 10, 100, Infinity];

/** Resolves to `null` on success, or to an error message. */
export type ActionResult = Promise<string | null>;

const TICK_MS = 50;
/**
 * The maximum real time that one tick accounts for, even if the tick fires late. A busy machine therefore plays the run
 * more slowly instead of skipping parts of it.
 */
const MAX_TICK_MS = 400;
const MAX_TICK_US = 20 * SECOND;
const HOLD_MS = 2400;
/** How far ahead `step` searches for the next event to stop at. */
const STEP_US = 60 * SECOND;

/**
 * Controls the playback of one simulation. Methods may be called at any time and never throw. Methods that send
 * requests to the simulation are queued and run in order.
 */
export class Player implements RunReader {
  /** `null` until the simulation has started. */
  readonly view = signal<View | null>(null);
  /** The start of the run, to be drawn while the first `open` moves to a later position. */
  readonly preview = signal<View | null>(null);
  readonly isPlaying = signal(false);
  readonly pace = signal<Pace>("narrated");
  readonly selected = signal<Id | null>(null);
  /** The error that stopped the run. */
  readonly failure = signal<string | null>(null);
  /** An informational message, cleared by the user's next action. */
  readonly notice = signal<string | null>(null);
  readonly isBusy = computed(() => this.pending.value > 0);
  /** Whether a hold has no simulated time to play, because the next narration step is at the same instant. */
  readonly isAtStandstill = signal(false);
  /** The position that a seek is moving to. */
  readonly seekTarget = signal<Move | null>(null);
  /** The length of the timeline. It grows in increments of 30 s. */
  readonly length_us = computed(() => {
    const [planned, recorded] = [this.setup?.spec.duration_us || 60 * SECOND, this.view.value?.recorded_us ?? 0];
    return recorded <= planned ? planned : Math.ceil(recorded / (30 * SECOND)) * 30 * SECOND;
  });

  /** The scene's built-in spec, which links can omit. */
  sceneSpec?: Spec;
  /** The scene's narration. Narrated playback leaves it unchanged for as long as it holds. */
  narration?: (view: View) => NarrationText;

  /** The simulation of the run that this one is compared with. */
  readonly otherSim = new Simulation();

  private readonly sim: Simulation;
  private readonly slowMotion: SlowMotion;
  private readonly comparisonRunner = new ComparisonRunner(this.otherSim);
  private otherVariantId: string | null = null;
  private readonly pending = signal(0);
  private queue: Promise<unknown> = Promise.resolve();
  private isClosed = false;
  private isTicking = false;
  private readonly story: Story = {
    filters: (view) =>
      this.pace.value === "narrated" || this.playback.pausesAt ? this.narrationSteps(view) : undefined,
    isStep: (view) =>
      (this.pace.value === "narrated" && this.hold(view) > 0) || Boolean(this.playback.pausesAt?.(view)),
    headline: (view) => withoutAmounts(this.narration?.(view) ?? ["", ""]),
  };
  /** The position before each recent call of `step`, so that `back` can return to it exactly. */
  private stepOrigins: Move[] = [];

  constructor(readonly playback: PlaybackConfig = {}) {
    this.sim = new Simulation(
      playback,
      (t_us) => (this.notice.value = `The idle simulation was closed, and has been restored at ${clock(t_us)}.`),
    );
    this.slowMotion = new SlowMotion(this.sim, this.story);
  }

  get setup() {
    return this.sim.setup.value;
  }

  /**
   * Starts a run and moves to its saved position, or to the scenario step `step`. Fails if the digest does not match.
   */
  open({ t_us, seq, digest, engine, ...run }: Run, step?: string | null): ActionResult {
    return this.runAction(async () => {
      const before = this.saved();
      try {
        const frame = await this.startAt(run, { t_us, seq }, step);
        if (digest && digest !== frame.digest) {
          const cause =
            engine && engine !== this.setup?.engine
              ? `it was recorded with Ottla ${engine}`
              : "it was modified, or recorded with another version of Ottla";
          throw new RejectedError(`The replay does not match this run’s digest: ${cause}.`);
        }
        await this.show(frame, true);
      } catch (error) {
        if (before && error instanceof RejectedError)
          await this.startAt(before, { t_us: before.t_us, seq: before.seq });
        throw error;
      }
      this.slowMotion.holdFor(0);
    });
  }

  /** Shows a snapshot immediately and replays its run in the background. Later actions wait for the replay. */
  resume(snapshot: Snapshot) {
    this.sim.adopt(snapshot);
    this.view.value = snapshot.view;
    void this.runAction(async () => void (await this.sim.watch({})));
  }

  /** Restarts the run from the beginning, without its commands. `change` can override any field of the new run. */
  restart(change: Partial<Run> = {}): ActionResult {
    return this.open({
      v: 1,
      ...this.setup?.run,
      commands: [],
      t_us: undefined,
      seq: undefined,
      digest: undefined,
      ...change,
    });
  }

  /** Returns the run and its current position, as stored in a permalink or run file. */
  saved(): Run | null {
    const [setup, view] = [this.setup, this.view.value];
    return setup && view && { ...setup.run, t_us: view.t_us, seq: view.seq, digest: view.digest, engine: setup.engine };
  }

  /** Starts playback. At the narrated pace, first holds for `hold_ms`. */
  play(hold_ms = 0) {
    this.slowMotion.holdFor(hold_ms);
    this.notice.value = null;
    this.isPlaying.value = true;
    if (!this.isTicking) void this.runTickLoop();
  }

  pause() {
    if (!this.isPlaying.value) return;
    this.isPlaying.value = false;
    void this.runAction(async () => void (this.view.value &&= { ...this.view.value, isJump: true, speed: 0 }));
  }

  /** Pauses and waits for all queued actions. */
  async pauseAndDrain() {
    this.pause();
    await this.queue;
  }

  toggle() {
    if (this.isPlaying.value) this.pause();
    else this.play();
  }

  /** Pauses and moves to a position, showing the progress of a long move. A later seek cancels this one. */
  seek(t_us: number, seq?: number): ActionResult {
    const move = (this.seekTarget.value = { t_us: Math.max(0, Math.round(t_us)), seq });
    const isCurrent = () => this.seekTarget.peek() === move;
    this.pause();
    return this.runAction(async () => {
      for (let isDone = false; !isDone && isCurrent();) {
        const { frame } = await this.sim.sendRequest("go", move);
        await this.show(frame, true);
        isDone = frame.stopped !== "busy";
      }
    }).finally(() => isCurrent() && (this.seekTarget.value = null));
  }

  /** Moves by `by_us`, stopping early at the first event that matches `stop`. Does not change `isPlaying`. */
  advance(by_us: number, stop?: Filter[]): ActionResult {
    return this.runAction(async () => {
      const t_us = Math.max(0, (this.view.value?.t_us ?? 0) + by_us);
      await this.show(await goTo(this.sim.sendRequest, { t_us, stop }), by_us < 0 || (by_us >= SECOND && !stop));
    });
  }

  /** Pauses at the next narration step, or at the next event that matches `stop`. */
  step(stop?: Filter[]): ActionResult {
    this.pause();
    return this.runAction(async () => {
      const [from, stepOrigins] = [this.view.value, this.stepOrigins];
      if (!from) return;
      await this.stepTowards(from, from.t_us + STEP_US, stop);
      if (!stop) this.stepOrigins = [...stepOrigins, { t_us: from.t_us, seq: from.seq }];
    });
  }

  back(stop?: Filter[]): ActionResult {
    this.pause();
    return this.runAction(async () => {
      const stepOrigins = stop ? [] : this.stepOrigins;
      const origin = stepOrigins.pop();
      if (origin) await this.show(await goTo(this.sim.sendRequest, origin), true);
      else if (this.view.value) await this.stepTowards(this.view.value, 0, stop);
      this.stepOrigins = stepOrigins;
    });
  }

  /** Executes commands at the current time, stopping at the first rejection. Does not change `isPlaying`. */
  command(...commands: Command[]): ActionResult {
    return this.runAction(async () => {
      const view = this.view.value;
      // A message can be dropped only while it is in flight.
      if (view && shouldCatchUp(view) && commands[0]?.type !== "drop")
        await this.show(await goTo(this.sim.sendRequest, { t_us: view.recorded_us }), false);
      for (const cmd of commands) await this.show(await this.sim.command(cmd), false);
      this.slowMotion.holdFor(commands.some(({ type }) => type === "fault" || type === "heal") ? HOLD_MS : 0);
    });
  }

  /** Tracks a record, whose events then appear in `view.tracked`. */
  follow(rec: Rec | null): ActionResult {
    return this.updateWatch({ rec });
  }

  /** Sets the filters for `view.recent`. */
  list(list: Filter[]): ActionResult {
    return this.updateWatch({ list });
  }

  /** Compares the run with another variant for as long as that variant is available. Sets `view.comparison`. */
  compare(otherVariantId: string | null): ActionResult {
    return this.runAction(async () => {
      this.otherVariantId = otherVariantId;
      if (otherVariantId && !comparisonVariantsOf(this.setup).some(({ id }) => id === otherVariantId))
        this.notice.value = "The run to compare with does not exist.";
      if (this.view.value) await this.publish({ ...this.view.value, isJump: true });
    });
  }

  /** Recovers from a failure by replaying the run to the current position. */
  retry(): ActionResult {
    return this.updateWatch({});
  }

  async query<T>(query: (sendRequest: SendRequest) => Promise<T>, sim = this.sim): Promise<T | null> {
    let result: T | null = null;
    await this.enqueue(async () => void (result = await query(sim.sendRequest)));
    return result;
  }

  /** Pauses and releases the simulation. The view is kept, and the next action replays the run. */
  suspend() {
    this.pause();
    void this.enqueue(async () => this.disconnect());
  }

  close() {
    this.isClosed = true;
    this.isPlaying.value = false;
    this.disconnect();
  }

  private disconnect() {
    this.sim.disconnect();
    this.otherSim.disconnect();
  }

  private async startAt(run: Run, { t_us, seq }: Partial<Move>, step?: string | null): Promise<Frame> {
    const first = await this.sim.begin(run);
    const limit_us = this.setup?.limits.duration_us ?? 0;
    if (t_us && t_us > limit_us) throw new RejectedError(`A run lasts at most ${duration(limit_us)}.`);
    if (t_us || step) this.preview.value ??= { ...first, pastEvents: [], rec: null, isJump: true };
    if (step) return goToStep(this.sim.sendRequest, this.setup?.spec.steps ?? [], step, this.length_us.value);
    return t_us === undefined ? first : goTo(this.sim.sendRequest, { t_us, seq });
  }

  private async stepTowards(from: View, t_us: number, requested?: Filter[]) {
    for (let view = from; ;) {
      const stop = requested ?? this.playback.manualSteps?.(view);
      const { seq } = view;
      view = await this.sim.view(
        await goTo(this.sim.sendRequest, { t_us, stop: stop ?? this.narrationSteps(view) }),
        t_us <= from.t_us,
      );
      if (view.stopped === "time" && t_us > from.t_us) {
        this.notice.value = "There is no further step in the next 60 s of simulated time.";
        return this.show(await goTo(this.sim.sendRequest, { t_us: from.t_us, seq: from.seq }), true);
      }
      if (stop || view.stopped !== "event" || view.seq === seq || this.hold(view) > 0) return this.publish(view);
    }
  }

  private async runTickLoop() {
    this.isTicking = true;
    for (let last = performance.now() - TICK_MS; this.isPlaying.value;) {
      const now = performance.now();
      if (!document.hidden) await this.enqueue(() => this.tick(Math.min(now - last, MAX_TICK_MS)));
      last = now;
      await new Promise((resume) => setTimeout(resume, now + TICK_MS - performance.now()));
    }
    this.isTicking = false;
  }

  private async tick(elapsed_ms: number) {
    const [from, pace] = [this.view.value, this.pace.value];
    if (!from || !this.isPlaying.value) return;
    const elapsed_us = Math.max(elapsed_ms, 1) * 1000;
    if (pace === "narrated" && this.slowMotion.isHolding) {
      const next = await this.slowMotion.advance(from, elapsed_us);
      this.isAtStandstill.value = !next;
      return next && this.publish(next, next.speed);
    }
    const speed = pace === "narrated" ? (this.playback.speed?.(from) ?? 1) : pace;
    const t_us = from.t_us + Math.ceil(Math.min(elapsed_us * speed, MAX_TICK_US));
    let view = await advanceToStep(this.sim, this.story, from, t_us);
    if (pace === "narrated") view = await skipFlash(this.sim, this.story, from, view);
    if (view.stopped !== "event") return this.publish(view, speed);
    const hold_ms = pace === "narrated" ? this.hold(view) : 0;
    this.slowMotion.holdFor(hold_ms);
    if (this.playback.pausesAt?.(view) || (hold_ms > 0 && isGuided.value)) this.isPlaying.value = false;
    // A step counts as slow motion if slow motion leads to it or follows it, so that no message is animated twice.
    const before = isSlowMotion(from) ? from.speed : 0;
    const after = this.isPlaying.value ? await this.slowMotion.speedFrom(view) : 0;
    await this.publish(view, Math.min(speed, before || speed, after || speed));
  }

  private narrationSteps(view: View): Filter[] {
    return this.playback.narrationSteps?.(view) ?? [{ level: "notice" }];
  }

  private hold(view: View): number {
    return this.playback.hold?.(view) ?? HOLD_MS;
  }

  private updateWatch(change: Parameters<Simulation["watch"]>[0]): ActionResult {
    return this.runAction(async () => this.show({ ...(await this.sim.watch(change)), events: [] }, false));
  }

  private async show(frame: Frame, isJump: boolean) {
    await this.publish(await this.sim.view(frame, isJump));
  }

  /** Computes the comparison. If the other variant fails, the comparison ends but the run continues. */
  private async comparisonAt(view: View) {
    try {
      const otherVariant =
        this.otherVariantId && comparisonVariantsOf(this.setup).find(({ id }) => id === this.otherVariantId);
      if (otherVariant) return await this.comparisonRunner.compareAt(this.sim, view, otherVariant);
    } catch (error) {
      this.notice.value = `The comparison has ended. ${messageOf(error)}`;
    }
    this.otherVariantId = null;
    this.otherSim.disconnect();
    return undefined;
  }

  private async publish(view: View, speed = this.view.value?.speed || 1) {
    const comparison = await this.comparisonAt(view);
    this.view.value = { ...view, comparison, speed: this.isPlaying.value ? speed : 0 };
    this.failure.value = null;
    this.isAtStandstill.value = false;
    this.stepOrigins = [];
    if (view.stopped === "limit") {
      this.isPlaying.value = false;
      this.notice.value = "This run has reached the explorer’s limit. Rewind it or start over.";
    }
  }

  /** Queues a user action. */
  private runAction(task: () => Promise<void>): ActionResult {
    this.notice.value = null;
    this.pending.value = this.pending.peek() + 1;
    // The action may move the run, which makes the plan for slow motion obsolete.
    const action = () => task().finally(() => this.slowMotion.forgetPlan());
    return this.enqueue(action).finally(() => this.pending.value--);
  }

  private enqueue(task: () => Promise<void>): ActionResult {
    const outcome = this.queue.then(async () => {
      try {
        if (!this.isClosed) await task();
        return null;
      } catch (error) {
        if (!(error instanceof RejectedError && this.view.value)) {
          this.isPlaying.value = false;
          this.failure.value = messageOf(error);
        }
        return messageOf(error);
      }
    });
    this.queue = outcome;
    return outcome;
  }
}
