import type { List } from "../api/client";
import type { GroupRow } from "../api/schema";
import { useApi } from "../api/use-api";
import { timeSpan } from "../format";
import { url } from "../router";
import { topicsColumn } from "../topics/topics-column";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { OwnTag } from "../ui/own";
import { Table, type Column } from "../ui/table";
import { GroupVerdict, byUrgency, describeVerdict, totalLag } from "./verdict";

const COLUMNS: Column<GroupRow>[] = [
  {
    name: "Group",
    cell: (group) => (
      <>
        <Name name={group.id} href={url`groups/${group.id}`} />
        <OwnTag {...group} />
      </>
    ),
    sortBy: ({ id }) => id,
  },
  {
    name: "Type",
    width: 100,
    isSecondary: true,
    cell: (group) => group.group_type,
    sortBy: (group) => group.group_type,
  },
  {
    name: "Lag",
    width: 125,
    isNumeric: true,
    cell: totalLag,
    sortBy: (group) => group.lag_records_at_least,
    hint: "Records left to consume",
  },
  {
    name: "Time lag",
    width: 95,
    isSecondary: true,
    isNumeric: true,
    cell: ({ lag_ms }) => timeSpan(lag_ms),
    sortBy: ({ lag_ms }) => lag_ms,
    hint: "The age of the oldest record left to consume",
  },
  {
    name: "Status",
    width: 200,
    cell: (group) => <GroupVerdict group={group} />,
    sortBy: ({ problem, verdict }) => (problem ? ["bad", problem] : describeVerdict(verdict)).join(),
  },
  {
    name: "Members",
    width: 100,
    isSecondary: true,
    isNumeric: true,
    cell: (group) => group.member_count,
    sortBy: (group) => group.member_count,
  },
  topicsColumn((group) => group.topics),
];

/** The groups that consume a topic. */
export function LagTable({ topic }: { topic: string }) {
  return (
    <Loaded resource={useApi<List<GroupRow>>(url`groups?topic=${topic}`)}>
      {({ items }) => <GroupTable groups={items} empty="No group consumes this topic." />}
    </Loaded>
  );
}

/** Groups, starting with those that need action. With a `limit`, shows only that many. */
export function GroupTable(props: { groups: GroupRow[]; empty: string; limit?: number; sortParam?: string }) {
  const { groups, limit, ...table } = props;
  const rows = byUrgency(groups).slice(0, limit);
  return <Table name="Consumer groups" rows={rows} columns={COLUMNS} rowKey={({ id }) => id} {...table} />;
}
