import { count, number } from "../../text/format";
import type { Partition, Topic } from "../api/schema";
import { bytes, integer } from "../format";
import { url } from "../router";
import { numberColumn } from "../ui/columns";
import { Stats } from "../ui/page";
import { ProblemList } from "../ui/problem";
import { Meter, Problem } from "../ui/status";
import { type Column, Table } from "../ui/table";
import { replicationColumns } from "./replication";

const TIER_COLUMNS: Column<Partition>[] = [
  {
    name: "Local from",
    hint: "The first offset on the leader's disk. Earlier records are only in remote storage.",
    width: 124,
    isNumeric: true,
    cell: (row) => integer(row.local_log_start_offset),
  },
  {
    name: "Remote until",
    hint: "The records before this offset are in remote storage.",
    width: 124,
    isNumeric: true,
    cell: (row) => integer(row.uploaded_end_offset),
  },
  numberColumn("Remote size", 110, (row) => row.remote_size_bytes, bytes),
];

/** A topic's partitions: their replicas, offsets and share of the records. */
export function Partitions({ topic }: { topic: Topic }) {
  const { partitions, skew, hot_partition } = topic;
  const most = partitions.reduce((most, { offsets }) => Math.max(most, Number(offsets)), 0);
  const isSkewed = hot_partition !== null;
  return (
    <>
      <Stats
        items={[
          { name: "Partitions", value: number(topic.partition_count) },
          { name: "Replication factor", value: number(topic.replication_factor) },

          {
            name: "Skew",
            value: skew === null ? "—" : `${skew.toFixed(2)}×`,
            note: "the mean, in the largest partition",
            isBad: isSkewed,
          },
        ]}
      />
      {topic.offline_partitions > 0 && (
        <Problem scenario="unclean-election">
          {count(topic.offline_partitions, "partition has", "partitions have")} no leader, and cannot be read or
          written.
        </Problem>
      )}
      <ProblemList problems={topic.problems} isOwnPage />
      {topic.under_replicated_partitions > 0 && !topic.is_stale && (
        <Problem scenario="broker-crash">
          {count(topic.under_replicated_partitions, "partition has", "partitions have")} a replica that is out of sync.
        </Problem>
      )}
      {isSkewed && (
        <Problem scenario="hot-partition">
          Partition {hot_partition} has {number(skew)} times the mean number of offsets. A frequent key or recently
          added partitions can cause this.{" "}
          <a class="link" href={url`topics/${topic.name}/keys?minutes=0`}>
            See its keys
          </a>
        </Problem>
      )}
      <Table<Partition>
        name="Partitions"
        rows={partitions}
        rowKey={({ partition }) => partition}
        sort="Partition"
        sortParam="sort"
        columns={[
          ...replicationColumns(topic),
          { name: "Start offset", width: 124, isNumeric: true, cell: (row) => integer(row.log_start_offset) },
          ...(partitions.some((row) => row.local_log_start_offset !== null) ? TIER_COLUMNS : []),
          { name: "High watermark", width: 128, isNumeric: true, cell: (row) => integer(row.high_watermark) },
          numberColumn("Size", 94, (row) => row.size_bytes, bytes),
          {
            name: "Offsets",
            hint: "The high watermark minus the start offset. Compacted records and transaction markers count too.",
            cell: ({ offsets }) => <Meter fraction={Number(offsets) / most}>{integer(offsets)}</Meter>,
            sortBy: ({ offsets }) => offsets,
          },
        ]}
      />
    </>
  );
}
