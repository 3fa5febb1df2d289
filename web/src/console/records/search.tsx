// The search form. A submitted search is in the URL, so that it can be shared.

import { useState } from "preact/hooks";
import { dateTime, parseDateTime } from "../format";
import { queryParam, setQuery } from "../router";
import { SelectField, TextField } from "../ui/fields";
import { TimeField } from "../ui/time-field";
import { formatsFromUrl } from "./formats";
import type { ScanRequest } from "./scan";
import { columnsFromUrl } from "./view-options";

const ORIGINS = [
  ["", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "Offset"],
  ["time", "Time"],
  ["tail", "Live tail"],
] as const;
const DEFAULT_AGE_MS = 600_000;

/** Returns the scan that the URL describes. */
export function requestFromUrl(topic: string): ScanRequest {
  const [from, at, partition] = [queryParam("from"), queryParam("at"), queryParam("partition")];
  return {
    topic,
    mode: from === "tail" ? "tail" : "search",
    order: from === "" || from === "tail" ? "newest_first" : "oldest_first",
    offset: from === "offset" ? at : null,
    time_ms: from === "time" ? Number(at) : null,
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
  const [draft, setDraft] = useState<Partial<Record<"filter" | "partition" | "at", string>>>({});
  const from = queryParam("from");
  const time_ms = Number(queryParam("at"));
  const field = (name: keyof typeof draft, submitted = queryParam(name)) => ({
    value: draft[name] ?? submitted,
    onChange: (value: string) => setDraft((last) => ({ ...last, [name]: value })),
  });
  const search = (origin: { from?: string; at?: number }) => {
    const before = location.search;
    setQuery({ ...draft, ...origin });
    setDraft({});
    if (location.search === before) onRepeat();
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (from !== "time" || draft.at === undefined) return search({});
    // The URL has the Unix time, so that it means the same in every time zone.
    const at = parseDateTime(draft.at);
    if (at !== null) search({ at });
  };
  const setOrigin = (from: string) =>
    search({ from, at: { offset: 0, time: new Date(Date.now() - DEFAULT_AGE_MS).setSeconds(0, 0) }[from] });
  return (
    <form class="record-search" role="search" onSubmit={submit}>
      <TextField label="Filter" placeholder="Any text, or key = order-7 and value.total > 100" {...field("filter")} />
      <SelectField<string> label="From" options={ORIGINS} value={from} onChange={setOrigin} />
      {from === "offset" && <TextField label="Offset" type="number" min={0} required {...field("at")} />}
      {from === "time" && <TimeField {...field("at", dateTime(time_ms, time_ms % 1000 ? "ms" : "s"))} />}
      <TextField label="Partition" type="number" min={0} placeholder="All" {...field("partition")} />
      <button class="button primary">Search</button>
    </form>
  );
}
