import { count } from "../../text/format";
import type { AffectedGroup, Impact } from "../api/schema";
import { nameColumn, numberColumn } from "../ui/columns";
import { Missing } from "../ui/loaded";
import { Table, type Column } from "../ui/table";

const COLUMNS: Column<AffectedGroup>[] = [
  nameColumn("Affected group", ({ group }) => group),
  numberColumn("Members", 96, (row) => row.member_count),
  numberColumn("Unread records", 136, (row) => row.unread_records),
];

/** How many records a change deletes, and which groups lose records that they have not consumed. */
export function ImpactPreview({ impact: { summary, groups, warnings } }: { impact: Impact }) {
  return (
    <>
      <p role="status">
        <b>{summary.join(" ")}</b>{" "}
        {groups.length > 0
          ? `It affects ${count(groups.length, "consumer group")}.`
          : warnings.length === 0 && "No consumer group loses unread records."}
      </p>
      <Missing reasons={warnings} />
      {groups.length > 0 && (
        <Table name="Affected groups" rows={groups} columns={COLUMNS} rowKey={(row) => row.group} />
      )}
    </>
  );
}
