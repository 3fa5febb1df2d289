// The details of one record, and the list from which the keyboard selects one.

import type { Signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { partTitle } from "../cluster/titles";
import type { Cell, Event, Filter, Id, Rec, State } from "../contract";
import { KeyName } from "../marks/key";
import type { Player } from "../simulation/player";
import { ofKind } from "../simulation/view";
import { list, number, SECOND, seconds } from "../text/format";
import { Facts, wrappable } from "./facts";

/** The number of a record's latest events that are listed. */
const LISTED = 24;

/** Shows a record's content and its journey so far. Clicking an event of the journey seeks to it. */
export function RecordDetails({ rec, state, player }: { rec: Rec; state: State; player: Player }) {
  const events = useEvents(player, rec);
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
            <button class="line" onClick={() => player.seek(t_us, seq)}>
              {wrappable(`${text}.`)}
            </button>
          </li>
        ))}
      </ol>
    </>
  );
}

/** Returns a record's send, appends and latest events. During playback they are fetched once per simulated second. */
function useEvents(player: Player, rec: Rec): Event[] {
  const [found, setFound] = useState<Event[]>([]);
  const { t_us = 0, seq = 0 } = player.view.value ?? {};
  useEffect(() => {
    const queries: [Filter, number][] = [
      [{ rec, kinds: ["producer.send", "log.appended"] }, LISTED],
      [{ rec, level: "info" }, LISTED],
    ];
    void Promise.all(queries.map(([filter, limit]) => player.events([filter], limit))).then((lists) =>
      setFound([...new Map(lists.flat().map((event) => [event.seq, event])).values()].sort((a, b) => a.seq - b.seq)),
    );
  }, [rec, player.setup, player.isPlaying.value ? Math.floor(t_us / SECOND) : seq]);
  return found.filter((event) => event.recs.includes(rec) && event.seq <= seq);
}

/** Lists the latest records of a log, newest first. */
export function LatestRecords({ cells, selected }: { cells: Cell[]; selected: Signal<Id | null> }) {
  const records = cells.filter(({ rec }) => rec !== null).toReversed();
  if (records.length === 0) return null;
  const rows = records.map(({ offset, rec, key }) => ({
    name: (
      <button class="word" onClick={() => (selected.value = `rec:${rec}`)}>
        Offset {number(offset)}
      </button>
    ),
    value: <KeyName name={key} />,
  }));
  return (
    <>
      <h3>Latest records and their keys</h3>
      <div class="latest-records">
        <Facts rows={rows} />
      </div>
    </>
  );
}
