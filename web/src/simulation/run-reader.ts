import type { ReadonlySignal } from "@preact/signals";
import type { Event, Filter, Frame } from "../contract";
import type { Setup } from "./simulation";
import type { SendRequest } from "./transport";

/** Looks into a run without changing it. The run is a player's own, or the one that it is compared with. */
export interface RunReader {
  readonly setup: Setup | null;
  readonly view: ReadonlySignal<Frame | null>;
  readonly isPlaying: ReadonlySignal<boolean>;
  /** Runs a query that does not move the clock. Returns `null` if it fails. */
  query<T>(query: (sendRequest: SendRequest) => Promise<T>): Promise<T | null>;
  pause(): void;
  seek(t_us: number, seq?: number): unknown;
}

/** Returns the latest matching events, oldest first. */
export const latestEvents = async (run: RunReader, list: Filter[], limit: number): Promise<Event[]> =>
  (await run.query((sendRequest) => sendRequest("events", { list, limit })))?.events ?? [];
