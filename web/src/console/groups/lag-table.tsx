import { count } from "../../text/format";
import type { List } from "../api/client";
import type { GroupRow } from "../api/schema";
import { useApi } from "../api/use-api";
import { timeSpan } from "../format";
import { url, withQuery } from "../router";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { Table, type Column } from "../ui/table";
import { GroupVerdict, describeVerdict, totalLag } from "./verdict";

/** The columns of a table of groups. */
export const GROUP_COLUMNS: Column<GroupRow>[] = [
  { name: "Group", cell: ({ id }) => <Name name={id} href={url`groups/${id}`} />, sortBy: ({ id }) => id },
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
    isNumeric: true,
    cell: ({ lag_ms }) => timeSpan(lag_ms),
    sortBy: ({ lag_ms }) => lag_ms,
    hint: "The age of the oldest record left to consume",
  },
  {
    name: "Status",
    width: 200,
    cell: (group) => <GroupVerdict group={group} />,
    sortBy: ({ verdict }) => describeVerdict(verdict).join(),
  },
  {
    name: "Members",
    width: 100,
    isNumeric: true,
    cell: (group) => group.member_count,
    sortBy: (group) => group.member_count,
  },
  {
    name: "Topics",
    width: 220,
    cell: ({ topics: [first, ...rest] }) =>
      first && rest.length === 0 ? (
        <Name name={first} href={url`topics/${first}`} />
      ) : (
        first && count(rest.length + 1, "topic")
      ),
  },
];

/** The groups of the cluster or of one topic. With a `limit`, shows only the groups with the highest lag. */
export function LagTable({ topic, limit }: { topic?: string; limit?: number }) {
  const groups = useApi<List<GroupRow>>(withQuery("groups", { topic }));
  return (
    <Loaded resource={groups}>
      {({ items }) => (
        <Table
          name="Consumer groups"
          rows={items.toSorted((a, b) => b.lag_records_at_least - a.lag_records_at_least).slice(0, limit)}
          columns={GROUP_COLUMNS}
          rowKey={({ id }) => id}
          sort="-Lag"
          empty={topic ? "No group consumes this topic." : "No consumer groups."}
        />
      )}
    </Loaded>
  );
}
