// Requests and their replies. `Connection` adds an `id` to each request. The reply is `{re: id, ok: true, ...}` or
// `{re: id, ok: false, err: RequestError}`.

import type { Event, Level } from "./events";
import type { Id, Rec } from "./names";
import type { Command, Spec } from "./spec";
import type { State } from "./state";

export interface Operations {
  /** Lists the scenarios in menu order. Does not require `init`. */
  catalogue: [object, { engine: string; limits: Limits; scenarios: Scenario[] }];
  /** Starts a run at time 0, with topics created and groups stable. Each of `run.commands` executes at its time. */
  init: [{ run: Run }, { engine: string; limits: Limits; spec: Spec; frame: Frame }];
  /**
   * Moves forward or backward to just after the last event at `t_us`, or to just after event `seq` if given. With
   * `stop`, the move ends after the first event that matches one of the filters, which is how stepping works. A long
   * forward move returns early with `frame.stopped` set to "busy"; repeat the request to continue.
   */
  go: [{ t_us: number; seq?: number; stop?: Filter[] }, { frame: Frame }];
  /**
   * Executes a command at the current time, discarding any later events and commands. The reply has all commands so
   * far.
   */
  command: [{ cmd: Command }, { frame: Frame; run: Run }];
  /** Sets which events later frames include in `recent` and `tracked`. */
  watch: [{ list?: Filter[]; rec?: Rec | null }, { frame: Frame }];
  /** Returns an event and its chain of main causes, back to a root cause. */
  why: [{ seq: number }, { chain: Event[] }];
  /**
   * Returns the latest matching events (at most 2,000), oldest first. With `before`, returns only the events with a
   * lower sequence number.
   */
  events: [{ list: Filter[]; limit: number; before?: number }, { events: Event[] }];
}

export interface RequestError {
  code: "BAD_REQUEST" | "INVALID_SPEC" | "INVALID_TARGET" | "REJECTED" | "LIMIT" | "NO_SIMULATION";
  /** A human-readable message. */
  msg: string;
}

export type Limits = Record<
  | "brokers"
  | "topics"
  | "partitions"
  | "rf"
  | "producers"
  | "groups"
  | "members"
  | "rate"
  | "send_count"
  | "commands"
  | "duration_us",
  number
>;

export interface Scenario {
  slug: string;
  name: string;
  summary: string;
  /** The first variant is the default. */
  variants: { id: string; name: string }[];
}

/** Everything that determines a run, as stored in a run file or permalink. Has either a `scenario` or a `spec`. */
export interface Run {
  v: 1;
  scenario?: string;
  spec?: Spec;
  variant?: string;
  /** Overrides the spec's seed. */
  seed?: number;
  commands?: { at_us: number; cmd: Command }[];
  /** The saved position (`t_us`, `seq`), its digest and the Ottla version. `ottla sim replay` verifies the digest. */
  t_us?: number;
  seq?: number;
  digest?: string;
  engine?: string;
}

/** An event matches if it satisfies every field that is set. */
export interface Filter {
  /** Matches any of these kinds. An entry that ends in a dot, such as `producer.`, is a prefix. */
  kinds?: string[];
  /** The minimum level. */
  level?: Level;
  /** Matches events about this entity or one of its children. */
  about?: Id;
  /** Matches events whose `recs` contains this record. */
  rec?: Rec;
  /** Matches events whose `d` has these field values. */
  d?: Record<string, unknown>;
}

export interface Frame {
  v: 1;
  t_us: number;
  /** The sequence number of the latest event. */
  seq: number;
  /** Why the move ended: it reached its target, matched a `stop` filter, returned early, or hit a limit of the run. */
  stopped: "time" | "event" | "busy" | "limit";
  /** The latest event. */
  event: Event;
  /** The time up to which the run has been simulated. */
  recorded_us: number;
  /** The digest of all events up to `seq`. */
  digest: string;
  /**
   * The state after event `seq`. If a controller decision spans several events, the state includes the whole decision.
   */
  state: State;
  /** The last 200 events that occurred during a forward move or a command, oldest first. */
  events: Event[];
  /** The last 20 events that match `watch.list` (default: level "info"), newest first. */
  recent: Event[];
  /** The events of the record `watch.rec` so far, oldest first. */
  tracked: Event[];
  /** Timeline markers for the whole recorded run. */
  flags: { t_us: number; seq: number; text: string; is_fault: boolean }[];
  /** The intervals during which a fault was active. */
  fault_spans: { from_us: number; until_us: number | null }[];
}
