import { useEffect, useState } from "preact/hooks";
import type { Cell } from "../contract";
import type { ReplicaLog } from "../cluster/entities";
import type { Span } from "../marks/geometry";
import type { RunReader } from "../simulation/run-reader";

/** The offsets of the span that have no cell were removed by compaction, or lie outside the log. */
type LoadedSpan = Span & { cells: Cell[] };

/**
 * Loads the cells of a span of offsets, because the state has only the tail of a log. Returns the previous result
 * until the reply arrives, and `null` before the first one.
 */
export function useLogCells(run: RunReader, { id, replica }: ReplicaLog, span: Span | null): LoadedSpan | null {
  const [loaded, setLoaded] = useState<LoadedSpan | null>(null);
  useEffect(() => {
    if (!span) return setLoaded(null);
    let isLatest = true;
    void run.query(async (sendRequest) => {
      // A drag queues many spans, of which only the last matters.
      if (!isLatest) return;
      const reply = await sendRequest("records", { replica: id, from: span.from, limit: span.to - span.from });
      setLoaded({ ...span, cells: reply.cells.filter(({ offset }) => offset < span.to) });
    });
    return () => void (isLatest = false);
  }, [run, id, span?.from, span?.to, span && run.view.value?.seq, replica.leo]);
  return loaded;
}
