import { count } from "../../text/format";
import type { Group, GroupPartition, LagFinding, LagSample, Problem } from "../api/schema";
import { HoldButton } from "../configs/hold";
import { compact, integer, timeSpan } from "../format";
import { recordLink } from "../records/link";
import { url } from "../router";
import { Chart } from "../ui/chart";
import { numberColumn } from "../ui/columns";
import { Name } from "../ui/name";
import { ProblemList } from "../ui/problem";
import { Table, type Column } from "../ui/table";
import { mainFinding } from "./findings";
import { Verdict, describeVerdict } from "./verdict";

const nameOf = ({ topic, partition }: { topic: string; partition: number }) => `${topic}-${partition}`;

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
const COLUMNS: Column<GroupPartition>[] = [
  PARTITION,
  { name: "Owner", cell: ({ owner }) => (owner === null ? "—" : <Name name={owner} />), sortBy: ({ owner }) => owner },
  COMMITTED,
  { name: "High watermark", width: 130, isNumeric: true, cell: (row) => integer(row.high_watermark) },
  ...LAG,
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
];

function statusColumn({ problems }: Group): Column<GroupPartition> {
  const urgent = problems.flatMap((root) => [root, ...root.effects]).filter(({ severity }) => severity !== "notice");
  const subjects = urgent.flatMap((problem) => problem.subjects).filter((subject) => subject.type === "partition");
  const troubled = new Set(subjects.map(nameOf));
  return {
    name: "Status",
    width: 200,
    cell: (row) => <Verdict verdict={row.verdict} hasProblem={troubled.has(nameOf(row))} />,
    sortBy: (row) => `${!troubled.has(nameOf(row))} ${describeVerdict(row.verdict).join()}`,
  };
}

/** How far a group is behind, why, and since when. */
export function Lag({ group }: { group: Group }) {
  const samples = withPresent(group);
  // Show no findings if the group's coordinator is unavailable. The page already shows a warning about that.
  const worst = group.state === "Unknown" ? undefined : mainFinding(group.findings);
  const times_ms = samples.map(({ time_ms }) => time_ms);
  return (
    <>
      <p class="verdict">
        {headline(group)} {worst?.note} {worst && describeRates(worst)}
        {group.findings.some(({ is_held }) => is_held) && " Retention keeps its unread records."}
      </p>
      <ProblemList
        problems={group.problems}
        isOwnPage
        action={(problem) => (
          <>
            {problem.kind === "expiring_records" && <HoldButton problem={problem} />}
            <ProblemRecord problem={problem} group={group} />
          </>
        )}
      />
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
        columns={[...(group.group_type === "share" ? SHARE_COLUMNS : COLUMNS), statusColumn(group)]}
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

/** Links to the record at which a problem holds the group up. */
function ProblemRecord({ problem: { subjects }, group }: { problem: Problem; group: Group }) {
  const subject = subjects.find((it) => it.type === "partition");
  const row = subject && group.partitions.find((it) => nameOf(it) === nameOf(subject));
  const failing = row?.delivery?.failing_offset;
  if (failing) return <NextRecord row={{ ...row, committed_offset: failing }} text="Open the failing record" />;
  return row?.lag_records ? <NextRecord row={row} text="Open the next record to consume" /> : null;
}

function describeRates({ consumed_per_second: consumed, produced_per_second: produced }: LagFinding) {
  return consumed !== null && `Records per second: ${compact(produced)} produced, ${compact(consumed)} consumed.`;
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
