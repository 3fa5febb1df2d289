import { count } from "../../text/format";
import { url } from "../router";
import { Name } from "../ui/name";
import type { Column } from "../ui/table";

/** A column that names a row's only topic, or counts its topics. A shortened list would read as one name. */
export function topicsColumn<Row>(topicsOf: (row: Row) => string[]): Column<Row> {
  return {
    name: "Topics",
    width: 180,
    isSecondary: true,
    cell: (row) => <Topics topics={topicsOf(row)} />,
    sortBy: (row) => topicsOf(row)[0],
  };
}

function Topics({ topics }: { topics: string[] }) {
  const [first] = topics;
  if (first === undefined) return <>—</>;
  if (topics.length === 1) return <Name name={first} href={url`topics/${first}`} />;

  return <span title={topics.join("\n")}>{count(topics.length, "topic")}</span>;
}
