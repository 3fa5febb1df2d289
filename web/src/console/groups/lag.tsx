import { count } from "../../text/format";
import type { Group, GroupPartition, LagFinding, LagSample } from "../api/schema";
import { compact, integer, timeSpan } from "../format";
import { recordLink } from "../records/link";
import { url } from "../router";
import { Chart } from "../ui/chart";
import { numberColumn } from "../ui/columns";
import { Name } from "../ui/name";
import { Problem, WithCommands } from "../ui/status";
import { Table, type Column } from "../ui/table";
import { RebalanceCause } from "./rebalances";
import { Verdict, describeVerdict } from "./verdict";

const nameOf = ({ topic, partition }: GroupPartition) => `${topic}-${partition}`;

const PARTITION: Column<GroupPartition> = {
  name: "Partition",
  cell: (row) => <Name name={nameOf(row)} href={url`topics/${row.topic}/records?partition=${row.partition}`} />,
  sortBy: nameOf,
};
const COMMITTED: Column<GroupPartition> = {
  name: "Committed",
  width: 130,
  isNumeric: true,
  cell: (row) => <NextRecord row={row} text={integer(row.committed_offset)} />,
  hint: "The offset of the next record to consume",
};
const LAG: Column<GroupPartition>[] = [
  numberColumn("Lag", 115, (row) => row.lag_records, integer),
  numberColumn("Time lag", 95, (row) => row.lag_ms, timeSpan),
];
const STATUS: Column<GroupPartition> = {
  name: "Status",
  width: 200,
  cell: ({ verdict }) => <Verdict verdict={verdict} />,
  sortBy: ({ verdict }) => describeVerdict(verdict).join(),
};
const COLUMNS: Column<GroupPartition>[] = [
  PARTITION,
  { name: "Owner", cell: ({ owner }) => (owner === null ? "—" : <Name name={owner} />), sortBy: ({ owner }) => owner },
  COMMITTED,
  { name: "High watermark", width: 130, isNumeric: true, cell: (row) => integer(row.high_watermark) },
  ...LAG,
  STATUS,
];
const SHARE_COLUMNS: Column<GroupPartition>[] = [
  PARTITION,
  { ...COMMITTED, name: "Start offset", hint: "The offset of the oldest record that is not finished" },
  ...LAG,
  numberColumn("In flight", 95, (row) => row.delivery?.in_flight_records, integer),
  numberColumn("In backoff", 105, (row) => row.delivery?.delayed_records, integer),
  {
    ...numberColumn<GroupPartition>("Redeliveries", 120, (row) => row.delivery?.redeliveries, integer),
    hint: "Since the leader loaded the partition for this group",
  },
  STATUS,
];

/** How far a group is behind, why, and since when. */
export function Lag({ group }: { group: Group }) {
  const samples = withPresent(group);
  // Show no findings if the group's coordinator is unavailable. The page already shows a warning about that.
  const findings = group.state === "Unknown" ? [] : group.findings;
  const times_ms = samples.map(({ time_ms }) => time_ms);
  return (
    <>
      <p class="verdict">
        {headline(group)} {!findings[0]?.scenario && findings[0]?.cause}
      </p>
      <RebalanceCause finding={group.timeline.finding} />
      {findings.map((finding) => finding.scenario && <Finding finding={finding} group={group} />)}
      {samples.length > 0 && (
        <div class="columns">
          <Chart
            title="Lag"
            times_ms={times_ms}
            series={[{ name: "Records", values: samples.map((it) => it.lag_records) }]}
          />
          <Chart
            title="Time lag"
            times_ms={times_ms}
            series={[{ name: "Oldest record", values: samples.map((it) => it.lag_ms) }]}
            format={timeSpan}
          />
        </div>
      )}
      <Table
        name="Partitions"
        rows={group.partitions}
        columns={group.group_type === "share" ? SHARE_COLUMNS : COLUMNS}
        rowKey={nameOf}
        sort="Partition"
        sortParam="sort"
      />
    </>
  );
}

/** Appends the current measurement to the history, so that the charts agree with the rest of the page. */
function withPresent({ history, time_ms, lag_records, lag_ms }: Group): LagSample[] {
  const last = history.at(-1);
  return last && time_ms - last.time_ms >= 1000 ? [...history, { time_ms, lag_records, lag_ms }] : history;
}

function headline({ partitions, findings, lag_records, lag_records_at_least, lag_ms }: Group): string {
  const records = count(lag_records_at_least, "record");
  if (partitions.length === 0) return "The group has no assigned partitions and no committed offsets.";
  if (findings.length === 0) return "The group has consumed every record.";
  if (lag_records === null)
    return lag_records_at_least ? `The group is at least ${records} behind.` : "The lag is unknown.";
  return `The group is ${records}${lag_ms ? ` (${timeSpan(lag_ms)})` : ""} behind.`;
}

function Finding({ finding, group }: { finding: LagFinding; group: Group }) {
  const { verdict, partitions, cause, advice, scenario, consumed_per_second, produced_per_second } = finding;
  const worst = group.partitions.find((row) => nameOf(row) === partitions[0]);
  const failing = verdict === "record_failing" && worst?.delivery?.failing_offset;
  return (
    <Problem scenario={scenario}>
      <b>
        {describeVerdict(verdict)[1]} ({count(partitions.length, "partition")}).
      </b>{" "}
      {cause}{" "}
      {verdict === "slower_than_producers" &&
        `Records per second: ${compact(produced_per_second)} produced, ${compact(consumed_per_second)} consumed. `}
      <WithCommands text={advice} />{" "}
      {worst && failing ? (
        <NextRecord row={{ ...worst, committed_offset: failing }} text="Open the failing record" />
      ) : worst?.lag_records ? (
        <NextRecord row={worst} text="Open the next record to consume" />
      ) : null}
    </Problem>
  );
}

function NextRecord({
  row: { topic, partition, committed_offset, lag_records },
  text,
}: {
  row: GroupPartition;
  text: string;
}) {
  if (committed_offset === null || !lag_records) return <>{text}</>;
  return (
    <a class="link" href={recordLink(topic, partition, committed_offset)}>
      {text}
    </a>
  );
}
