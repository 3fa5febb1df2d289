import { computed, signal } from "@preact/signals";
import type { Command, Event, Filter, Frame, Id, Rec, Run, Spec } from "../contract";
import { isGuided } from "../shell/preferences";
import { clock, duration, reason, SECOND } from "../words/format";
import { Refused, type Ask } from "./carrier";
import { travel, type Move } from "./connect";
import { rivalsOf, Twin } from "./rivals";
import type { Director, View } from "./view";
import { World, type Still } from "./world";

/** Seconds of the run for each real second, or "story": hold at each beat. */
export type Pace = "story" | number;
export const SPEEDS = [0.1, 0.25, 0.5, 1, 2, 5, 10, 100, Infinity];

/** `null` if it was done; else the sentence that says why not. */
export type Outcome = Promise<string | null>;

const TICK_MS = 50;
/** A late tick makes up for at most this much, so that a busy machine slows the run and does not skip it. */
const LONGEST_TICK_MS = 400;
const LONGEST_TICK_US = 20 * SECOND;
const HOLD_MS = 2400;
/** How far a step looks for its event. */
const STEP_US = 60 * SECOND;

/** The clock of one world, in a person's hand. Its methods may be called at any time: they take effect in order, and never throw. */
export class Player {
  /** `null` until the world has begun. */
  readonly view = signal<View | null>(null);
  readonly isPlaying = signal(false);
  readonly pace = signal<Pace>("story");
  readonly picked = signal<Id | null>(null);
  /** Why the run cannot go on. */
  readonly failure = signal<string | null>(null);
  /** Something to know that is no failure. It lasts until the person's next move. */
  readonly notice = signal<string | null>(null);
  readonly isBusy = computed(() => this.pending.value > 0);
  /** The length of the time line. It grows by half minutes. */
  readonly length_us = computed(() => {
    const [planned, recorded] = [this.setup?.spec.duration_us || 60 * SECOND, this.view.value?.recorded_us ?? 0];
    return recorded <= planned ? planned : Math.ceil(recorded / (30 * SECOND)) * 30 * SECOND;
  });

  /** The spec that the scene brings along. A link need not carry it. */
  sceneSpec?: Spec;

  private readonly world: World;
  private readonly twin = new Twin();
  private rivalId: string | null = null;
  private readonly pending = signal(0);
  private queue: Promise<unknown> = Promise.resolve();
  private isClosed = false;
  private isTicking = false;
  private holdUntil = 0;
  private lastSeek: Move | null = null;
  /** Where each of the last steps began, so that a step back undoes it exactly. */
  private trail: Move[] = [];

  constructor(readonly director: Director = {}) {
    this.world = new World(director, (t_us) => (this.notice.value = `This run was resting. Here it is again, at ${clock(t_us)}.`));
  }

  get setup() {
    return this.world.setup.value;
  }

  /** Begins a run, and goes to its saved moment, or to the first event that matches `until`. Another digest there is refused. */
  open({ t_us, seq, digest, engine, ...run }: Run, until?: Filter[]): Outcome {
    return this.act(async () => {
      const before = this.saved();
      try {
        const frame = await this.arrive(run, { t_us, seq, stop: until });
        if (digest && digest !== frame.digest) {
          const maker = engine && engine !== this.setup?.engine ? `ottla ${engine} made it` : "it was changed, or another version made it";
          throw new Refused(`This run does not replay to the digest that it names: ${maker}.`);
        }
        await this.show(frame, true);
      } catch (error) {
        if (before && error instanceof Refused) await this.arrive(before, { t_us: before.t_us, seq: before.seq });
        throw error;
      }
      this.holdUntil = 0;
    });
  }

  /** Shows a moment at once, and replays its run up to there meanwhile. Later moves wait for that. */
  resume(still: Still) {
    this.world.adopt(still);
    this.view.value = still.view;
    void this.act(async () => void (await this.world.watch({})));
  }

  /** Begins anew without the commands so far, with another `spec`, `seed` or `variant`, and at `t_us` if that is given. */
  restart(change: Partial<Run> = {}): Outcome {
    return this.open({ v: 1, ...this.setup?.run, commands: [], t_us: undefined, seq: undefined, digest: undefined, ...change });
  }

  /** The run and this moment of it: what a permalink or a run file holds. */
  saved(): Run | null {
    const [setup, view] = [this.setup, this.view.value];
    return setup && view && { ...setup.run, t_us: view.t_us, seq: view.seq, digest: view.digest, engine: setup.engine };
  }

  /** Plays. With `hold_ms`, the story first holds that long where it is. */
  play(hold_ms = 0) {
    this.holdUntil = performance.now() + hold_ms;
    this.notice.value = null;
    this.isPlaying.value = true;
    if (!this.isTicking) void this.keepTicking();
  }

  pause() {
    if (!this.isPlaying.value) return;
    this.isPlaying.value = false;
    void this.act(async () => void (this.view.value &&= { ...this.view.value, isJump: true }));
  }

  /** Pauses, and waits for the moves that are under way. */
  async standStill() {
    this.pause();
    await this.queue;
  }

  toggle() {
    if (this.isPlaying.value) this.pause();
    else this.play();
  }

  /** Pauses at a moment. Of several seeks that wait, only the last is made. */
  seek(t_us: number, seq?: number): Outcome {
    const move = (this.lastSeek = { t_us: Math.max(0, Math.round(t_us)), seq });
    const isWanted = () => this.lastSeek === move;
    this.pause();
    return this.act(async () => {
      if (isWanted()) await this.show(await travel(this.world.ask, move, isWanted), true);
    });
  }

  /** Moves by `by_us`, or to the first event on the way that matches `stop`. It neither pauses nor plays. */
  advance(by_us: number, stop?: Filter[]): Outcome {
    return this.act(async () => {
      const t_us = Math.max(0, (this.view.value?.t_us ?? 0) + by_us);
      await this.show(await travel(this.world.ask, { t_us, stop }), by_us < 0 || (by_us >= SECOND && !stop));
    });
  }

  /** Pauses at the next beat, or at the next event that matches `stop`. */
  step(stop?: Filter[]): Outcome {
    this.pause();
    return this.act(async () => {
      const [from, trail] = [this.view.value, this.trail];
      if (!from) return;
      await this.stepTowards(from, from.t_us + STEP_US, stop);
      if (!stop) this.trail = [...trail, { t_us: from.t_us, seq: from.seq }];
    });
  }

  back(stop?: Filter[]): Outcome {
    this.pause();
    return this.act(async () => {
      const trail = stop ? [] : this.trail;
      const origin = trail.pop();
      if (origin) await this.show(await travel(this.world.ask, origin), true);
      else if (this.view.value) await this.stepTowards(this.view.value, 0, stop);
      this.trail = trail;
    });
  }

  /** Gives commands at this moment, up to the first that is refused. It neither pauses nor plays. */
  command(...commands: Command[]): Outcome {
    return this.act(async () => {
      for (const cmd of commands) await this.show(await this.world.command(cmd), false);
      this.holdUntil = commands.some(({ type }) => type === "fault" || type === "heal") ? performance.now() + HOLD_MS : 0;
    });
  }

  /** Puts the events of a record into `view.told`. */
  follow(rec: Rec | null): Outcome {
    return this.rewatch({ rec });
  }

  /** Says which events `view.recent` has. */
  list(list: Filter[]): Outcome {
    return this.rewatch({ list });
  }

  /** Puts one of the run's rivals into `view.comparison`, for as long as the run has it. */
  compare(rivalId: string | null): Outcome {
    return this.act(async () => {
      this.rivalId = rivalId;
      if (rivalId && !rivalsOf(this.setup).some(({ id }) => id === rivalId))
        this.notice.value = "There is no such run to compare this one with.";
      if (this.view.value) await this.publish({ ...this.view.value, isJump: true });
    });
  }

  /** After a failure: replays the run up to this moment. */
  retry(): Outcome {
    return this.rewatch({});
  }

  /** Asks something that does not move the clock. `null` if the world did not answer. */
  async query<T>(question: (ask: Ask) => Promise<T>): Promise<T | null> {
    let answer: T | null = null;
    await this.enqueue(async () => void (answer = await question(this.world.ask)));
    return answer;
  }

  /** The newest matching events up to now, oldest first. */
  async events(list: Filter[], limit: number): Promise<Event[]> {
    return (await this.query((ask) => ask("events", { list, limit })))?.events ?? [];
  }

  /** Pauses and gives the world back to the node. The picture stays, and the next move replays the run. */
  rest() {
    this.pause();
    void this.enqueue(async () => this.disconnect());
  }

  close() {
    this.isClosed = true;
    this.isPlaying.value = false;
    this.disconnect();
  }

  private disconnect() {
    this.world.disconnect();
    this.twin.disconnect();
  }

  private async arrive(run: Run, { t_us, seq, stop }: Partial<Move>): Promise<Frame> {
    const first = await this.world.begin(run);
    const limit_us = this.setup?.limits.duration_us ?? 0;
    if (t_us && t_us > limit_us) throw new Refused(`A run lasts at most ${duration(limit_us)}.`);
    if (!stop) return t_us === undefined ? first : travel(this.world.ask, { t_us, seq });
    const [past] = (await this.world.ask("events", { list: stop, limit: 1 })).events;
    if (past) return travel(this.world.ask, { t_us: past.t_us, seq: past.seq });
    const frame = await travel(this.world.ask, { t_us: this.length_us.value, stop });
    if (frame.stopped !== "event") throw new Refused("This run has no such moment.");
    return frame;
  }

  private async stepTowards(from: View, t_us: number, asked?: Filter[]) {
    for (let view = from; ;) {
      const stop = asked ?? this.director.steps?.(view);
      const { seq } = view;
      view = await this.world.view(await travel(this.world.ask, { t_us, stop: stop ?? this.beats(view) }), t_us <= from.t_us);
      if (view.stopped === "time" && t_us > from.t_us) {
        this.notice.value = "There is nothing to step to in the next minute.";
        return this.show(await travel(this.world.ask, { t_us: from.t_us, seq: from.seq }), true);
      }
      if (stop || view.stopped !== "event" || view.seq === seq || this.hold(view) > 0) return this.publish(view);
    }
  }

  private async keepTicking() {
    this.isTicking = true;
    for (let last = performance.now() - TICK_MS; this.isPlaying.value;) {
      const now = performance.now();
      if (!document.hidden) await this.enqueue(() => this.tick(Math.min(now - last, LONGEST_TICK_MS)));
      last = now;
      await new Promise((resume) => setTimeout(resume, now + TICK_MS - performance.now()));
    }
    this.isTicking = false;
  }

  private async tick(elapsed_ms: number) {
    const pace = this.pace.value;
    let view = this.view.value;
    if (!view || !this.isPlaying.value || (pace === "story" && performance.now() < this.holdUntil)) return;
    const speed = pace === "story" ? (this.director.speed?.(view) ?? 1) : pace;
    const t_us = view.t_us + Math.ceil(Math.min(Math.max(elapsed_ms, 1) * 1000 * speed, LONGEST_TICK_US));
    const events: Event[] = [];
    do {
      const stop: Filter[] | undefined = pace === "story" || this.director.pausesAt ? this.beats(view) : undefined;
      view = await this.world.view((await this.world.ask("go", { t_us, stop })).frame, false);
      events.push(...view.events);
    } while (view.stopped === "event" && !this.staysAt(view));
    await this.publish({ ...view, events });
  }

  /** Pauses or holds at a beat, if the director wants that. */
  private staysAt(view: View): boolean {
    const hold_ms = this.pace.value === "story" ? this.hold(view) : 0;
    this.holdUntil = performance.now() + hold_ms;
    if (this.director.pausesAt?.(view) || (hold_ms > 0 && isGuided.value)) this.isPlaying.value = false;
    return hold_ms > 0 || !this.isPlaying.value;
  }

  private beats(view: View): Filter[] {
    return this.director.beats?.(view) ?? [{ level: "notice" }];
  }

  private hold(view: View): number {
    return this.director.hold?.(view) ?? HOLD_MS;
  }

  private rewatch(change: Parameters<World["watch"]>[0]): Outcome {
    return this.act(async () => this.show({ ...(await this.world.watch(change)), events: [] }, false));
  }

  private async show(frame: Frame, isJump: boolean) {
    await this.publish(await this.world.view(frame, isJump));
  }

  /** A rival that fails ends the comparison, not the run. */
  private async comparisonAt(view: View) {
    try {
      const rival = this.rivalId && rivalsOf(this.setup).find(({ id }) => id === this.rivalId);
      if (rival) return await this.twin.beside(this.world, view, rival);
    } catch (error) {
      this.notice.value = `The comparison has ended. ${reason(error)}`;
    }
    this.rivalId = null;
    this.twin.disconnect();
    return undefined;
  }

  private async publish(view: View) {
    this.view.value = { ...view, comparison: await this.comparisonAt(view) };
    this.failure.value = null;
    this.trail = [];
    if (view.stopped === "limit") {
      this.isPlaying.value = false;
      this.notice.value = "This run is as long as a run may be. Go back in it, or start over.";
    }
  }

  /** A move of the person. */
  private act(task: () => Promise<void>): Outcome {
    this.notice.value = null;
    this.pending.value = this.pending.peek() + 1;
    return this.enqueue(task).finally(() => this.pending.value--);
  }

  private enqueue(task: () => Promise<void>): Outcome {
    const outcome = this.queue.then(async () => {
      try {
        if (!this.isClosed) await task();
        return null;
      } catch (error) {
        if (!(error instanceof Refused && this.view.value)) {
          this.isPlaying.value = false;
          this.failure.value = reason(error);
        }
        return reason(error);
      }
    });
    this.queue = outcome;
    return outcome;
  }
}
