import { count } from "../../text/format";
import type { List } from "../api/client";
import { useApi } from "../api/use-api";
import { url } from "../router";
import { ChangeButton } from "../ui/change";
import { nameColumn, textColumn } from "../ui/columns";
import { Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Empty, Page } from "../ui/page";
import { ScenarioLink } from "../ui/status";
import { Table, type Column } from "../ui/table";
import { RegisterSchema } from "./dialogs";
import { SubjectPage } from "./subject";

const POLL_MS = 5000;
/** The subject names of the serializers' default TopicNameStrategy. */
const TOPIC_SUBJECT = /^([\w.-]+)-(key|value)$/;

const COLUMNS: Column<string>[] = [
  nameColumn(
    "Subject",
    (name) => name,
    (name) => url`schemas/${name}`,
  ),
  nameColumn("Named after topic", (name) => TOPIC_SUBJECT.exec(name)?.[1] ?? "—"),
  textColumn("Record part", 140, (name) => TOPIC_SUBJECT.exec(name)?.[2]),
];

/** Serves `schemas`, and `schemas/<subject>/<tab>`. */
export default function SchemasPage({ path: [subject, tab = ""] }: { path: string[] }) {
  return subject === undefined ? <SubjectList /> : <SubjectPage name={subject} tab={tab} />;
}

function SubjectList() {
  return (
    <Page
      title="Schemas"
      actions={
        <ChangeButton appearance="primary" dialog={<RegisterSchema />}>
          Register schema
        </ChangeButton>
      }
    >
      <Loaded resource={useApi<List<string>>("subjects", POLL_MS)}>
        {({ items }) =>
          items.length === 0 ? (
            <Empty title="No schemas yet">
              <p>
                A subject holds the versions of an Avro, Protobuf or JSON schema. Serializers register schemas when they
                first produce, or you can register one here.
              </p>
              <ScenarioLink scenario="schema-break">See schema evolution in the explorer</ScenarioLink>
            </Empty>
          ) : (
            <>
              <div class="toolbar">
                <Search label="Search subjects" />
                <span class="actions">{count(items.length, "subject")}</span>
              </div>
              <Table
                name="Subjects"
                rows={searched(items, String)}
                rowKey={String}
                columns={COLUMNS}
                sort="Subject"
                sortParam="sort"
                empty="No subject matches the search."
              />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
