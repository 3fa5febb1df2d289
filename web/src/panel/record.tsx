// The details of one record, and the list from which the keyboard selects one.

import type { Signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import type { ReplicaLog } from "../cluster/entities";
import { partTitle } from "../cluster/titles";
import type { Event, Filter, Id, Rec, State } from "../contract";
import { Buttons } from "../controls/action";
import type { Span } from "../marks/geometry";
import { KeyName } from "../marks/key";
import { latestEvents, type RunReader } from "../simulation/run-reader";
import { mergeEvents, ofKind } from "../simulation/view";
import { list, number, SECOND, seconds } from "../text/format";
import { Facts, wrappable } from "./facts";
import { useLogCells } from "./log-cells";

/** The number of a record's latest events that are listed, and of the offsets on a page of earlier records. */
const LISTED = 24;

/** Shows a record's content and its journey so far. Clicking an event of the journey seeks to it. */
export function RecordDetails({ rec, state, run }: { rec: Rec; state: State; run: RunReader }) {
  const events = useEvents(run, rec);
  if (!events) return <p>Looking up the record.</p>;
  const [sent] = ofKind(events, "producer.send");
  if (!sent) return <p>This record has not been sent at this point in the run.</p>;
  const { key, value, headers, timestamp_ms, prod } = sent.d;
  // A retry without idempotence appends a record again.
  const appends = ofKind(events, "log.appended");
  const offsets = appends.map(({ d, recs }) => number(d.base + recs.indexOf(rec)));
  return (
    <>
      <Facts
        rows={[
          { name: "Key", value: <KeyName name={key} /> },
          { name: "Value", value: value === null ? "null (tombstone)" : <code>{value}</code> },
          { name: "Timestamp", value: new Date(timestamp_ms).toISOString().replace("T", " ") },
          { name: "Producer", value: prod },
          { name: "Partition", value: appends[0] ? partTitle(state, appends[0].d.part) : null },
          { name: "Offset", value: offsets.length > 0 ? list(offsets) : null },
        ]}
      />
      <h3>Headers</h3>
      <Facts
        rows={headers.map(({ key, value }, index) => ({
          name: <code>{key}</code>,
          note: index === 0 ? "added for tracing" : undefined,
          value: <code>{value}</code>,
        }))}
      />
      <h3>Journey</h3>
      <ol class="log">
        {events.map(({ seq, t_us, text, level }) => (
          <li key={seq} class={level === "alarm" ? "bad" : ""}>
            <time>{seconds(t_us)}</time>
            <button class="line" onClick={() => run.seek(t_us, seq)}>
              {wrappable(`${text}.`)}
            </button>
          </li>
        ))}
      </ol>
    </>
  );
}

/**
 * Returns a record's send, appends and latest events, or `null` until they have loaded. During playback they are
 * fetched once per simulated second.
 */
function useEvents(run: RunReader, rec: Rec): Event[] | null {
  const [found, setFound] = useState<{ rec: Rec; events: Event[] }>();
  const { t_us = 0, seq = 0 } = run.view.value ?? {};
  useEffect(() => {
    const queries: [Filter, number][] = [
      [{ rec, kinds: ["producer.send", "log.appended"] }, LISTED],
      [{ rec, level: "info" }, LISTED],
    ];
    void Promise.all(queries.map(([filter, limit]) => latestEvents(run, [filter], limit))).then((lists) =>
      setFound({ rec, events: mergeEvents(lists) }),
    );
  }, [rec, run.setup, run.isPlaying.value ? Math.floor(t_us / SECOND) : seq]);
  return found?.rec === rec ? found.events.filter((event) => event.seq <= seq) : null;
}

interface LogRecordsProps {
  log: ReplicaLog;
  run: RunReader;
  selected: Signal<Id | null>;
}

/** Lists a log's records, newest first. It starts with the latest ones, and pages back to the start of the log. */
export function LogRecords({ log, run, selected }: LogRecordsProps) {
  const { start, tail } = log.replica;
  const [page, setPage] = useState<Span | null>(null);
  const cells = useLogCells(run, log, page)?.cells ?? tail;
  const oldest = page?.from ?? tail[0]?.offset ?? start;
  const rows = cells
    .filter(({ rec }) => rec !== null)
    .toReversed()
    .map(({ offset, rec, key }) => ({
      name: (
        <button class="word" onClick={() => (selected.value = `rec:${rec}`)}>
          Offset {number(offset)}
        </button>
      ),
      value: <KeyName name={key} />,
    }));
  const turn =
    oldest > start
      ? { label: "Earlier records", run: () => setPage({ from: Math.max(start, oldest - LISTED), to: oldest }) }
      : page && { label: "Latest records", run: () => setPage(null) };
  if (tail.length === 0) return null;
  return (
    <>
      <h3>{page ? "Earlier" : "Latest"} records and their keys</h3>
      <div class="latest-records">
        <Facts rows={rows} />
      </div>
      {turn && (
        <div class="row">
          <Buttons actions={[turn]} />
        </div>
      )}
    </>
  );
}
