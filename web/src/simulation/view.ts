import type { Details, Event, Filter, Frame, Level, Rec, Run, State } from "../contract";

/**
 * Everything that a scene needs to render one position. Narration and drawings are pure functions of a `View`, so a
 * position looks the same no matter how it was reached.
 */
export interface View extends Frame {
  /** The results of `historyQueries`, oldest first. */
  pastEvents: Event[];
  /** The tracked record, whose events are in `tracked`. */
  rec: Rec | null;
  /** The position was reached by a jump instead of by playing or stepping forward, so nothing is animated. */
  isJump: boolean;
  /** Simulated seconds per real second, or 0 while paused. Only a `Player` sets it. */
  speed?: number;
  /** Set while the run is compared with another variant. */
  comparison?: Comparison;
}

/** The parts of a view that drive a drawing's animations. */
export type Passed = Pick<View, "t_us" | "events" | "messages" | "isJump" | "speed">;

/** Returns whether playback is slow enough to follow a single message, which takes about 1.5 ms. */
export const isSlowMotion = ({ speed = 0 }: Passed) => speed > 0 && speed <= 0.01;

export interface ComparisonVariant {
  /** The value of the `vs` parameter in links. */
  id: string;
  name: string;
  /** The label of the user's own run in this comparison. */
  ownName: string;
  /** Whether a new command applies to this run too. */
  sharesCommands?: boolean;
  run: Run;
}

/**
 * Two runs at the same simulated time, each positioned after its last event with that timestamp. If the other run
 * starts the current scenario step slightly later, it is positioned at that step.
 */
export interface Comparison {
  otherVariant: ComparisonVariant;
  own: Frame;
  other: Frame;
  /**
   * The other run's state slightly later. Used to ignore timing differences, such as an election that happens 1 ms
   * later.
   */
  otherShortlyAfter: State;
}

/**
 * The props of a scene's drawing. Each drawing is the default export of `pages/<scene>/stage.tsx`, and scenarios reuse
 * it.
 */
export interface StageProps {
  view: View;
  /** The subject of the narration: an entity id, or a record such as `rec:17`. */
  highlight: string | null;
}

/** Configures how a scene is played. */
export interface PlaybackConfig {
  /**
   * The events at which narrated playback holds (goes into slow motion) and at which stepping stops.
   * Default: level "notice".
   */
  narrationSteps?(view: View): Filter[];
  /**
   * How long to hold at `view.event`, in real milliseconds. Default: 2,400. With 0, playback does not hold there.
   * Stepping then skips the event too, unless `manualSteps` or the filter passed to `Player.step` selected it.
   */
  hold?(view: View): number;
  /** The playback speed between narration steps. Default: 1. */
  speed?(view: View): number;
  /** The events at which stepping stops, if they differ from `narrationSteps`. */
  manualSteps?(view: View): Filter[];
  /** Whether playback pauses at `view.event`. Called only for events that match `narrationSteps`. */
  pausesAt?(view: View): boolean;
  /** The past events that the scene needs: the latest `limit` matches of each query. */
  historyQueries?: { list: Filter[]; limit: number }[];
  /** Returns the record to track. Must not depend on `view.tracked`. If absent, `Player.follow` sets the record. */
  follow?(view: View): Rec | null;
  /** The initial filters of the event log. Default: level "info". */
  list?: Filter[];
}

/** Filters events by kind and narrows their type. */
export function ofKind<K extends keyof Details>(events: readonly Event[], ...kinds: K[]) {
  return events.filter((event): event is Extract<Event, { kind: K }> => (kinds as string[]).includes(event.kind));
}

export const lastOf = <K extends keyof Details>(events: readonly Event[], ...kinds: K[]) =>
  ofKind(events, ...kinds).at(-1);

/** Returns each event of several lists once, oldest first. */
export const mergeEvents = (lists: Event[][]) =>
  [...new Map(lists.flat().map((event) => [event.seq, event])).values()].sort((a, b) => a.seq - b.seq);

const LEVELS: Level[] = ["trace", "info", "notice", "alarm"];

export const isByKindOrLevel = ({ about, rec, d }: Filter) =>
  about === undefined && rec === undefined && d === undefined;

/** Returns whether the event's kind and level match. Only the simulation can evaluate the other filter fields. */
export function mayMatch(event: Event, { kinds, level = "trace" }: Filter): boolean {
  return (
    LEVELS.indexOf(event.level) >= LEVELS.indexOf(level) &&
    (kinds?.some((kind) => (kind.endsWith(".") ? event.kind.startsWith(kind) : event.kind === kind)) ?? true)
  );
}
