// Runs a scan on the server, and accumulates the updates that it streams.

import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, send, type Body } from "../api/client";
import type { OffsetRange, RecordView, ScanUpdate } from "../api/schema";

/**
 * The maximum number of records that the page keeps. Beyond that, a live tail drops the oldest records, and a continued
 * search drops its first results.
 */
export const MAX_RECORDS = 5000;

/** What to scan. */
export type ScanRequest = Body<"/records/scan">;

/** The results of a scan and of its continuations. */
export interface ScanState {
  isRunning: boolean;
  records: RecordView[];
  /** The exported lines. */
  parts: Blob[];
  /** The number of matches, including those dropped from `records`. */
  matches: number;
  /** The offsets of the whole search, including those that it has not reached. */
  ranges: OffsetRange[];
  /** The latest update. Its totals include the scans that this one continues. */
  progress?: ScanUpdate;
  error?: ApiError;
}

/** A scan with its controls. */
export interface Scan extends ScanState {
  stop(): void;
  restart(): void;
  /** Scans the remaining offsets, and keeps the results so far. Absent if another scan could not continue this one. */
  resume?(): void;
}

const STARTING: ScanState = { isRunning: true, records: [], parts: [], matches: 0, ranges: [] };

/** Starts a scan whenever `request` changes, and cancels it on unmount. */
export function useScan(request: ScanRequest): Scan {
  const [state, setState] = useState(STARTING);
  const running = useRef<AbortController | null>(null);
  const start = async (request: ScanRequest, earlier: ScanState) => {
    running.current?.abort();
    const { signal } = (running.current = new AbortController());
    setState({ ...earlier, isRunning: true, error: undefined });
    try {
      for await (const next of accumulate(updates(request, signal), earlier)) if (!signal.aborted) setState(next);
    } catch (thrown) {
      if (!signal.aborted) setState((last) => ({ ...last, isRunning: false, error: ApiError.from(thrown) }));
    }
  };
  const restart = () => void start(request, STARTING);
  const resume = () =>
    void start({ ...request, offset: null, time_ms: null, until_ms: null, ranges: state.progress?.remaining }, state);
  useEffect(() => {
    restart();
    return () => running.current?.abort();
  }, [JSON.stringify(request)]);
  return {
    ...state,
    restart,
    resume: request.latest_per_key ? undefined : resume,
    stop() {
      running.current?.abort();
      setState((last) => ({ ...last, isRunning: false, progress: last.progress && { ...last.progress, end: null } }));
    },
  };
}

async function* accumulate(updates: AsyncIterable<ScanUpdate>, earlier: ScanState): AsyncGenerator<ScanState> {
  let { records, parts, matches, ranges } = earlier;
  let [round, insertAt] = [0, records.length];
  for await (const update of updates) {
    // In a live tail, insert each round's records above those of the previous round.
    if (update.round !== round) [round, insertAt] = [update.round, 0];
    records = records.toSpliced(insertAt, 0, ...update.records);
    records = round > 0 ? records.slice(0, MAX_RECORDS) : records.slice(-MAX_RECORDS);
    insertAt += update.records.length;
    if (update.lines) parts = [...parts, new Blob([update.lines])];
    matches += update.records.length + update.lines.split("\n").length - 1;
    if (ranges.length === 0) ranges = update.ranges;
    const progress = earlier.progress ? continued(earlier.progress, update) : update;
    yield { isRunning: update.end === null, records, parts, matches, ranges, progress };
  }
}

function continued(earlier: ScanUpdate, update: ScanUpdate): ScanUpdate {
  // Keep the failures of partitions that never reported their offsets. A continued scan does not retry them.
  const unread = earlier.failures.filter(
    (failure) => !earlier.remaining.some((it) => it.partition === failure.partition),
  );
  // A field is absent only if no part of the search has seen it.
  const absent_fields = earlier.absent_fields.filter((it) => update.absent_fields.includes(it));
  const undecided_records = earlier.undecided_records + update.undecided_records;
  const hasDoubts = absent_fields.length > 0 || undecided_records > 0;
  const covered = unread.length > 0 ? "incomplete" : hasDoubts ? "inconclusive" : "complete";
  return {
    ...update,
    total_offsets: earlier.total_offsets,
    unstable_offsets: earlier.unstable_offsets,
    undecided_records,
    absent_fields,
    failures: [...unread, ...update.failures],
    end: update.end === "complete" || update.end === "inconclusive" ? covered : update.end,
  };
}

async function* updates(request: ScanRequest, signal: AbortSignal): AsyncGenerator<ScanUpdate> {
  const response = await send("POST", "records/scan", request, signal);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let partial = ""; ;) {
    const chunk = await reader?.read().catch(() => null);
    if (!chunk || chunk.done) throw new ApiError(0, "The connection was lost before the scan ended.");
    const lines = chunk.value.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    for (const line of lines) {
      const update = JSON.parse(line) as ScanUpdate;
      yield update;
      if (update.end) return;
    }
  }
}
