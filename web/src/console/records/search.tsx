// The search form. A submitted search is in the URL, so that it can be shared.

import { useState } from "preact/hooks";
import { dateTime } from "../format";
import { queryParam, setQuery } from "../router";
import { SelectField, TextField } from "../ui/fields";
import type { ScanRequest } from "./scan";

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
    read_uncommitted: Boolean(queryParam("uncommitted")),
  };
}

/** Edits the search in the URL. `onRepeat` is called if the same search is submitted again. */
export function SearchForm({ onRepeat }: { onRepeat(): void }) {
  const [draft, setDraft] = useState<Partial<Record<"filter" | "partition" | "at", string>>>({});
  const from = queryParam("from");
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
    // Convert the field's local time to Unix time, so that the URL means the same in every time zone.
    search(from === "time" && draft.at ? { at: Date.parse(draft.at) } : {});
  };
  const setOrigin = (from: string) =>
    search({ from, at: { offset: 0, time: new Date(Date.now() - DEFAULT_AGE_MS).setSeconds(0, 0) }[from] });
  return (
    <form class="record-search" role="search" onSubmit={submit}>
      <TextField label="Filter" placeholder="Any text, or key = order-7 and value.total > 100" {...field("filter")} />
      <SelectField<string> label="From" options={ORIGINS} value={from} onChange={setOrigin} />
      {from === "offset" && <TextField label="Offset" type="number" min={0} required {...field("at")} />}
      {from === "time" && (
        <TextField
          label="Local time"
          type="datetime-local"
          required
          {...field("at", dateTime(Number(queryParam("at"))).slice(0, -3))}
        />
      )}
      <TextField label="Partition" type="number" min={0} placeholder="All" {...field("partition")} />
      <button class="button primary">Search</button>
    </form>
  );
}
