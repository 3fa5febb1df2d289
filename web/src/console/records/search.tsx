// The search form. A submitted search is in the URL, so that it can be shared, and Back returns to the one before.

import { useState } from "preact/hooks";
import { dateTime, parseDateTime } from "../format";
import { queryParam, setQuery, type Query } from "../router";
import { SelectField, TextField } from "../ui/fields";
import { TimeField } from "../ui/time-field";
import { formatsFromUrl } from "./formats";
import { MAX_RECORDS, type ScanRequest } from "./scan";
import { columnsFromUrl } from "./view-options";

const ORIGINS = [
  ["", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "Offset"],
  ["time", "Time"],
  ["latest", "Latest per key"],
  ["tail", "Live tail"],
] as const;
const DEFAULT_AGE_MS = 600_000;

/** Returns the scan that the URL describes. */
export function requestFromUrl(topic: string): ScanRequest {
  const [from, at, partition] = [queryParam("from"), queryParam("at"), queryParam("partition")];
  return {
    topic,
    mode: from === "tail" ? "tail" : "search",
    order: ["", "tail", "latest"].includes(from) ? "newest_first" : "oldest_first",
    latest_per_key: from === "latest",
    // Such a scan cannot be continued, so it fills the table at once.
    limit: from === "latest" ? MAX_RECORDS : null,
    offset: from === "offset" ? at : null,
    time_ms: from === "time" ? Number(at) : null,
    until_ms: from === "time" && queryParam("until") ? Number(queryParam("until")) : null,
    partition: partition === "" ? null : Number(partition),
    filter: queryParam("filter"),
    ignore_case: Boolean(queryParam("ignore_case")),
    ...formatsFromUrl(),
    columns: columnsFromUrl(),
    read_uncommitted: Boolean(queryParam("uncommitted")),
  };
}

/** Edits the search in the URL. `onRepeat` is called if the same search is submitted again. */
export function SearchForm({ onRepeat }: { onRepeat(): void }) {
  const [draft, setDraft] = useState<Partial<Record<"filter" | "partition" | "at" | "until", string>>>({});
  const from = queryParam("from");

  const field = (name: keyof typeof draft, submitted = queryParam(name)) => ({
    value: draft[name] ?? submitted,
    onChange: (value: string) => setDraft((last) => ({ ...last, [name]: value })),
  });
  const timeField = (name: "at" | "until") => {
    const time_ms = Number(queryParam(name));
    return field(name, queryParam(name) && dateTime(time_ms, time_ms % 1000 ? "ms" : "s"));
  };
  const search = (origin: Query) => {
    const before = location.search;
    setQuery({ ...draft, ...origin }, "push");
    setDraft({});
    if (location.search === before) onRepeat();
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (from !== "time") return search({});

    // The URL has Unix times, so that it means the same in every time zone.
    const times: Query = {};
    for (const name of ["at", "until"] as const) {
      const text = draft[name];
      if (!text) continue;
      times[name] = parseDateTime(text);
      if (times[name] === null) return;
    }
    search(times);
  };
  const setOrigin = (from: string) =>
    search({
      from,
      until: null,
      at: { offset: 0, time: new Date(Date.now() - DEFAULT_AGE_MS).setSeconds(0, 0) }[from],
    });
  return (
    <form class="record-search" role="search" onSubmit={submit}>
      <TextField label="Filter" placeholder="Any text, or key = order-7 and value.total > 100" {...field("filter")} />
      <SelectField<string> label="From" options={ORIGINS} value={from} onChange={setOrigin} />
      {from === "offset" && <TextField label="Offset" type="number" min={0} required {...field("at")} />}
      {from === "time" && <TimeField {...timeField("at")} />}
      {from === "time" && <TimeField label="Until" isOptional {...timeField("until")} />}
      <TextField label="Partition" type="number" min={0} placeholder="All" {...field("partition")} />
      <button class="button primary">Search</button>
    </form>
  );
}
