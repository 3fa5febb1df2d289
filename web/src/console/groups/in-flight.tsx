import { count } from "../../text/format";
import type { Group, LockHolder } from "../api/schema";
import { integer, timeSpan } from "../format";
import { recordLink } from "../records/link";
import { nameColumn, numberColumn } from "../ui/columns";
import { Missing } from "../ui/loaded";
import { Table, type Column } from "../ui/table";

type Row = LockHolder & { topic: string; partition: number };

const COLUMNS: Column<Row>[] = [
  nameColumn("Member", (row) => row.name),
  nameColumn("Partition", (row) => `${row.topic}-${row.partition}`),
  numberColumn("Records", 105, (row) => row.records, integer),
  {
    name: "First offset",
    width: 130,
    isNumeric: true,
    cell: ({ topic, partition, first_offset }) => (
      <a class="link" href={recordLink(topic, partition, first_offset)}>
        {integer(first_offset)}
      </a>
    ),
  },
  numberColumn("Lock expires in", 145, (row) => row.lock_expires_in_ms, timeSpan),
];

/** The members of a share group that hold records. */
export function InFlight({ group: { partitions } }: { group: Group }) {
  const rows = partitions.flatMap(
    ({ topic, partition, delivery }) => delivery?.holders.map((holder) => ({ ...holder, topic, partition })) ?? [],
  );
  const unknown = partitions.filter(({ delivery }) => !delivery).length;
  const missing = `${count(unknown, "partition")} cannot be shown: the leader is unavailable or runs Apache Kafka`;
  return (
    <>
      <Missing reasons={unknown > 0 ? [missing] : []} />
      <Table
        name="Records in flight"
        rows={rows}
        columns={COLUMNS}
        rowKey={(row) => `${row.topic} ${row.partition} ${row.member_id}`}
        sort="Partition"
        empty={unknown > 0 ? "Unknown." : "No member holds a record."}
      />
    </>
  );
}
