import { computed, effect, signal } from "@preact/signals";
import type { Id, Run } from "../contract";
import type { SendCommands } from "../controls/commands";
import { FLIGHT_MS } from "../marks/flights";
import { isMotionReduced } from "../shell/preferences";
import { Player } from "../simulation/player";
import { livePlayback, narrateLive } from "./live";
import type { RecordedStep, Recording } from "./recording";
import { type Moment, momentOf, type NarrationStep, type Prediction } from "./script";

/** The entity that the hovered or focused `Term` refers to. A figure highlights that entity. */
export const hovered = signal<string | null>(null);

const TICK_MS = 40;
/** How long a recorded frame is shown, unless it shows a message. */
const FRAME_MS = 3 * TICK_MS;
const MIN_HOLD_MS = 1600;
const END_HOLD_MS = 3000;
const READING_MS_PER_CHAR = 45;

/** What a figure shows. */
export interface Shown {
  moment: Moment;
  caption: string;
  highlight: string | null;
  /** The picture has moved on from the step that the caption describes. */
  isBetweenSteps?: boolean;
}

/**
 * Plays one figure. It replays the script's recording, which needs no simulation, until the reader intervenes. It then
 * restores the displayed moment in a simulation of its own, and the figure is live.
 */
export class Playback {
  /** The index of the current step, plus the fraction of that step that has been played. */
  readonly position = signal(0);
  readonly selected = signal<Id | null>(null);
  /** Exists while the figure is live, or while the reader inspects a recorded moment. */
  readonly player = signal<Player | null>(null);
  readonly isLive = signal(false);
  /** Why the simulation rejected the reader's last command. */
  readonly rejection = signal<string | null>(null);
  /** The moment at which `player` took over from the recording. */
  origin = { t_us: 0, seq: 0 };

  /** Whether the reader wants the figure to play. It plays only while it is also in view. */
  readonly isPlaying = signal(!isMotionReduced.value);
  readonly isInView = signal(false);

  readonly steps = computed(() =>
    this.recording.steps.value.filter(({ narrationStep }) => this.narrationSteps.includes(narrationStep)),
  );
  readonly total: number;

  readonly prediction: Prediction | undefined;
  readonly guess = signal<string | undefined>(undefined);
  /** The answer to `prediction`, once the figure has shown it to a reader who has guessed. */
  readonly answer = signal<string | undefined>(undefined);
  readonly isAwaitingGuess = computed(
    () => !this.isPlaying.value && !this.isLive.value && !this.guess.value && this.isBeforeAnswer.value,
  );
  /** The index of the step that answers `prediction`, or -1. */
  private readonly answerIndex: number;
  private readonly isBeforeAnswer = computed(() => this.position.value === this.answerIndex - 1);
  private hasWaitedForGuess = false;

  private readonly stepIndex = computed(() => Math.floor(this.position.value));
  private readonly frames = computed(() => framesAfter(this.steps.value, this.stepIndex.value, this.total));
  private readonly frameIndex = computed(() => {
    let left_ms = (this.position.value % 1) * lengthOf(this.frames.value);
    return this.frames.value.findIndex(({ ms }) => (left_ms -= ms) < 0);
  });
  private readonly recordedMoment = computed(() => this.frames.value[this.frameIndex.value]?.moment);

  readonly shown = computed((): Shown | undefined => {
    const view = this.isLive.value && this.player.value?.view.value;
    // The script's caption holds until the run has moved on.
    if (view && (view.seq !== this.origin.seq || view.t_us !== this.origin.t_us)) {
      const [moment, general] = [momentOf(view), narrateLive(view, this.origin.seq)];
      return { ...general, moment, caption: this.recording.script.narrate?.(moment) ?? general.caption };
    }
    const [step, next] = this.steps.value.slice(this.stepIndex.value);
    const moment = this.recordedMoment.value;
    if (!step || !moment) return;
    const isBetweenSteps = moment !== step.moment;
    const isJump = !this.isPlaying.value || moment === this.steps.value[0]?.moment;
    const { highlight } = (isBetweenSteps && next) || step;
    return { moment: { ...moment, isJump }, caption: step.caption, highlight, isBetweenSteps };
  });

  /** `previous` played another script in the same figure. Playback continues at its step. */
  constructor(
    readonly recording: Recording,
    private readonly narrationSteps: NarrationStep[],
    previous?: Playback,
  ) {
    const narrated = narrationSteps.filter(({ text }) => text);
    this.total = narrated.length;
    this.answerIndex = narrated.findIndex(({ prediction }) => prediction);
    this.prediction = narrated[this.answerIndex]?.prediction;

    if (!previous) return;
    this.position.value = Math.min(previous.stepIndex.peek(), this.total - 1);
    this.isPlaying.value = previous.isPlaying.peek();
  }

  /** Starts the clock. Returns a function that stops it and releases the simulation. */
  start(): () => void {
    const stops = [
      effect(() => {
        if (!this.isPlaying.value || !this.isInView.value || this.isLive.value) return;
        const timer = setInterval(() => this.tick(), TICK_MS);
        return () => clearInterval(timer);
      }),
      effect(() => {
        const player = this.player.value;
        const [isInView, isPlaying] = [this.isInView.value, this.isLive.value && this.isPlaying.value];
        // Defer the call, so that this effect does not depend on the signals that the player reads.
        queueMicrotask(() => (!isInView ? player?.suspend() : isPlaying ? player?.play() : player?.pause()));
      }),
      // The player also pauses by itself, for example when the reader inspects a message.
      effect(() => {
        let isInitial = true;
        return this.player.value?.isPlaying.subscribe((isPlaying) => {
          if (!isInitial && this.isLive.value && this.isInView.value) this.isPlaying.value = isPlaying;
          isInitial = false;
        });
      }),
      effect(() => {
        const step = this.steps.value[this.answerIndex];
        if (!step || !this.guess.value || this.stepIndex.value < this.answerIndex) return;
        const answer = this.prediction?.answer;
        this.answer.value = typeof answer === "function" ? answer(step.moment) : answer;
      }),
      this.selected.subscribe((id) => id !== null && this.inspect()),
      // The details of a selection can move the player or give it a command.
      effect(() => {
        const view = this.player.value?.view.value;
        if (!view || view.seq === this.origin.seq || this.isLive.peek()) return;
        this.isLive.value = true;
        this.isPlaying.value = view.seq > this.origin.seq;
      }),
    ];
    return () => {
      stops.forEach((stop) => stop());
      this.player.value?.close();
    };
  }

  toggle() {
    if (!this.isLive.value) this.release();
    this.isPlaying.value = !this.isPlaying.value;
  }

  /** Pauses at a position of the script. */
  seek(position: number) {
    this.release();
    this.isPlaying.value = false;
    this.position.value = position;
  }

  /** Takes the reader's guess, and plays the script up to the answer, going back if necessary. */
  predict(guess: string) {
    this.seek(Math.min(this.position.value, this.answerIndex - 1));
    this.guess.value = guess;
    this.isPlaying.value = true;
  }

  /** Pauses at a time of the live run. */
  rewind(t_us: number) {
    this.isPlaying.value = false;
    void this.player.value?.seek(t_us);
  }

  /** Discards what the reader has done, and returns to the first step. */
  reset() {
    this.seek(0);
    this.isPlaying.value = !isMotionReduced.value;
  }

  /** Executes commands at the displayed moment, and plays their consequences. */
  readonly send: SendCommands = async (...commands) => {
    // On the static site, the reader can act before the engine has loaded.
    if (!this.shown.value) await this.recording.begin();
    const player = this.goLive();
    this.isPlaying.value = true;
    this.rejection.value = (await player?.command(...commands)) ?? null;
  };

  /** Returns the run at the displayed moment. A recorded run includes the commands of its later steps. */
  saved(): Run | null {
    const [last, moment] = [this.steps.value.at(-1), this.recordedMoment.value];
    const recorded = last && moment ? { ...last.run, t_us: moment.t_us, seq: moment.seq } : null;
    return (this.isLive.value && this.player.value?.saved()) || recorded;
  }

  /** Returns a player at the displayed moment. A recording pauses, so that the two stay at the same moment. */
  inspect(): Player | null {
    if (!this.isLive.peek()) this.isPlaying.value = false;
    return this.acquire();
  }

  private tick() {
    const [position, frames] = [this.position.value, this.frames.value];
    if (frames.length === 0) return;

    if (this.isBeforeAnswer.value && !this.guess.value && !this.hasWaitedForGuess) {
      this.hasWaitedForGuess = true;
      this.isPlaying.value = false;
      return;
    }

    const next = Math.min(position + TICK_MS / lengthOf(frames), Math.floor(position) + 1);
    const isAtEnd = next === this.total || this.total === 1;
    if (isAtEnd && this.recording.script.keepsRunning) this.goLive();
    else this.position.value = next % this.total;
  }

  private goLive(): Player | null {
    const player = this.acquire();
    this.isLive.value = player !== null;
    return player;
  }

  /** Returns the player. A new one starts at the displayed moment, without the script's later commands. */
  private acquire(): Player | null {
    const [known, moment] = [this.player.peek(), this.recordedMoment.peek()];
    const run = this.steps.peek().find((step) => moment && step.moment.seq >= moment.seq)?.run;
    if (known || !moment || !run) return known;
    const player = new Player(livePlayback(this.recording.script.slowsAt));
    const { t_us, seq } = (this.origin = moment);
    void player.open({ ...run, commands: run.commands?.filter(({ at_us }) => at_us <= t_us), t_us, seq });
    return (this.player.value = player);
  }

  private release() {
    const player = this.player.value;
    [this.selected.value, this.player.value, this.rejection.value, this.isLive.value] = [null, null, null, false];
    player?.close();
  }
}

interface TimedMoment {
  moment: Moment;
  ms: number;
}

const lengthOf = (frames: TimedMoment[]) => frames.reduce((sum, { ms }) => sum + ms, 0);

/**
 * Returns the frames from the step at `index` up to the next step, or none while that step is being recorded. The
 * reader finishes the caption while the picture moves, so the step's own frame is held only for the remaining time.
 */
function framesAfter(steps: RecordedStep[], index: number, total: number): TimedMoment[] {
  const [step, next] = steps.slice(index);
  if (!step || (!next && index + 1 < total)) return [];
  const approach = next?.approach.map(({ moment, isMessage }) => ({ moment, ms: isMessage ? FLIGHT_MS : FRAME_MS }));
  const reading_ms = step.caption.length * READING_MS_PER_CHAR + (next ? 0 : END_HOLD_MS);
  const hold_ms = Math.max(MIN_HOLD_MS, reading_ms / 2, reading_ms - lengthOf(approach ?? []));
  return [{ moment: step.moment, ms: hold_ms }, ...(approach ?? [])];
}
