import { count, number } from "../../text/format";
import { sentence } from "../api/client";
import type { FrequentKey, HotPartition, SizeBucket, TopicAnalysis } from "../api/schema";
import { useSession } from "../api/session";
import { useApi } from "../api/use-api";
import { bytes, dateTime, integer } from "../format";
import { queryParam, setQuery, url, withQuery } from "../router";
import { SelectField } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Empty, Section, Stats } from "../ui/page";
import { Meter, Problem } from "../ui/status";
import { Table, type Column } from "../ui/table";
import { FORMATS, formatsFromUrl } from "./formats";
import { InlinePayload } from "./payload";
import "./records.css";

/** The periods to sample, by their length in minutes. */
const PERIODS = [
  ["", "Automatic"],
  ["5", "Last 5 minutes"],
  ["60", "Last hour"],
  ["1440", "Last day"],
  ["0", "Whole topic"],
] as const;

const SIZE_COLUMNS: Column<SizeBucket>[] = [
  { name: "Size", cell: (row) => `${bytes(row.from_bytes)} to ${bytes(row.to_bytes)}` },
  { name: "Records", cell: (row) => <Meter fraction={row.share}>{share(row.share)}</Meter> },
];

/** A topic's most frequent keys and its record sizes. Sampling reads records, so the page does not poll. */
export default function Keys({ topic }: { topic: string }) {
  const { records_restriction } = useSession();
  const minutes = queryParam("minutes");
  const { key_format } = formatsFromUrl();
  const path = withQuery(url`topic/keys?topic=${topic}`, { minutes: minutes || undefined, key_format });
  const resource = useApi<TopicAnalysis>(records_restriction ? null : path, null);
  if (records_restriction)
    return (
      <Empty title="Keys are hidden">
        <p>{sentence(records_restriction)}</p>
      </Empty>
    );
  return (
    <>
      <div class="toolbar">
        <SelectField label="Period" options={PERIODS} value={minutes} onChange={(minutes) => setQuery({ minutes })} />
        <SelectField
          label="Key format"
          options={FORMATS}
          value={key_format ?? ""}
          onChange={(key_format) => setQuery({ key_format })}
        />
        {resource.data?.sizes && <p class="actions">{describeSample(resource.data)}</p>}
      </div>
      <Loaded resource={resource}>{(analysis) => <Analysis analysis={analysis} />}</Loaded>
    </>
  );
}

function Analysis({ analysis }: { analysis: TopicAnalysis }) {
  const { topic, sizes, keys, hot_partition } = analysis;
  if (!sizes) return <Empty title="No records were found" />;
  return (
    <>
      {hot_partition && <Hot {...hot_partition} />}
      <Stats
        items={[
          { name: "Keys seen", value: integer(analysis.sampled_keys) },
          { name: "Null keys", value: share(analysis.null_key_share) },
          { name: "Tombstones", value: share(analysis.tombstone_share) },
          { name: "Median size", value: bytes(sizes.p50_bytes) },
          { name: "99th percentile", value: bytes(sizes.p99_bytes) },
          { name: "Largest seen", value: bytes(sizes.max_bytes) },
        ]}
      />
      <div class="key-analysis">
        <Section title="Most frequent keys">
          <Table<FrequentKey>
            name="Keys"
            rows={keys}
            rowKey={(row) => keys.indexOf(row)}
            empty="No key occurs twice in the sample."
            columns={[
              { name: "Key", cell: (row) => <KeyLink topic={topic} row={row} /> },
              { name: "Partitions", width: 100, cell: (row) => row.partitions.join(", ") },
              { name: "Records", width: 170, cell: (row) => <Meter fraction={row.share}>{share(row.share)}</Meter> },
              { name: "Bytes", width: 80, isNumeric: true, cell: (row) => share(row.byte_share) },
            ]}
          />
        </Section>
        <Section title="Record sizes" aside="Without compression">
          <Table name="Record sizes" rows={sizes.buckets} rowKey={(row) => row.from_bytes} columns={SIZE_COLUMNS} />
        </Section>
      </div>
    </>
  );
}

function Hot({ partition, skew, cause }: HotPartition) {
  return (
    <Problem scenario="hot-partition">
      Partition {partition} is hot, with {number(skew)} times the mean number of offsets.{" "}
      {cause ? (
        <>
          {share(cause.share)} of its records have the key <InlinePayload payload={cause.key} />.
        </>
      ) : (
        "No single key in the sample explains this."
      )}
    </Problem>
  );
}

/** A key, linked to its records. */
function KeyLink({ topic, row: { key, filter } }: { topic: string; row: FrequentKey }) {
  if (filter === null) return <InlinePayload payload={key} />;
  return (
    <a class="link" href={withQuery(url`topics/${topic}/records`, { filter, ...formatsFromUrl() })}>
      <InlinePayload payload={key} />
    </a>
  );
}

function describeSample({ is_exact, sampled_records, offsets, since_ms }: TopicAnalysis) {
  const period = since_ms === null ? "in the topic" : `since ${dateTime(since_ms)}`;
  const records = count(sampled_records, "record");
  return is_exact
    ? `All ${records} ${period}.`
    : `Estimated from ${records}, of ${count(offsets, "offset")} ${period}.`;
}

/** Formats a fraction as a percentage that is zero only if the fraction is. */
function share(fraction: number | null) {
  if (fraction === null) return "—";
  return fraction > 0 && fraction < 0.001 ? "<0.1%" : `${(fraction * 100).toFixed(1)}%`;
}
