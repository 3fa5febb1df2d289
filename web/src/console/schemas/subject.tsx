import type { SchemaDiff, SchemaVersion, Subject } from "../api/schema";
import { useApi } from "../api/use-api";
import { queryParam, setQuery, url } from "../router";
import { CopyButton } from "../../controls/command";
import { ChangeButton } from "../ui/change";
import { Diff } from "../ui/diff";
import { SelectField } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Empty, NotFound, Page, Tabs } from "../ui/page";
import { CompatibilityCheck } from "./compatibility";
import { DeleteSchemas, SetCompatibility } from "./dialogs";
import { SchemaText } from "./schema-text";

const POLL_MS = 5000;
const TABS = { "": "Schema", diff: "Compare versions", check: "Check compatibility" };

/** One subject of the schema registry. */
export function SubjectPage({ name, tab }: { name: string; tab: string }) {
  const subject = useApi<Subject>(url`subject?name=${name}`, POLL_MS);
  const level = subject.data?.compatibility;
  return (
    <Page
      title={name}
      parent={{ name: "Schemas", href: "schemas" }}
      status={level && <span class="tag">Compatibility: {level}</span>}
      actions={
        subject.data && (
          <>
            <ChangeButton dialog={<SetCompatibility {...subject.data} />}>Set compatibility</ChangeButton>
            <ChangeButton appearance="danger" dialog={<DeleteSchemas {...subject.data} />}>
              Delete
            </ChangeButton>
          </>
        )
      }
    >
      <Tabs base={url`schemas/${name}`} tabs={TABS} current={tab} />
      <Loaded resource={subject}>
        {(data) => {
          if (tab === "") return <Version {...data} />;
          if (tab === "diff") return <Comparison {...data} />;
          return tab === "check" ? <CompatibilityCheck {...data} /> : <NotFound />;
        }}
      </Loaded>
    </Page>
  );
}

function Version({ name, versions }: Subject) {
  const version = queryParam("version") || String(versions.at(-1));
  const schema = useApi<SchemaVersion>(url`schema?subject=${name}&version=${version}`, null);
  return (
    <>
      <div class="toolbar">
        <VersionField label="Version" param="version" value={version} versions={versions} />
        {schema.data && (
          <div class="actions">
            {schema.data.format}, schema id {schema.data.id}
            <CopyButton text={schema.data.text} />
          </div>
        )}
      </div>
      <Loaded resource={schema}>
        {({ text, references }) => (
          <>
            {references.map(({ name, subject, version }) => (
              <p>
                Imports <code>{name}</code> from{" "}
                <a class="link" href={url`schemas/${subject}?version=${version}`}>
                  {subject}, version {version}
                </a>
              </p>
            ))}
            <pre class="code-block">
              <SchemaText text={text} />
            </pre>
          </>
        )}
      </Loaded>
    </>
  );
}

function Comparison({ name, versions }: Subject) {
  const from = queryParam("from") || String(versions.at(-2));
  const to = queryParam("to") || String(versions.at(-1));
  const canCompare = versions.length > 1;
  const diff = useApi<SchemaDiff>(canCompare ? url`schema/diff?subject=${name}&from=${from}&to=${to}` : null, null);
  if (!canCompare) return <Empty title="This subject has only one version" />;
  const total = (change: string) => diff.data?.lines.filter((line) => line.change === change).length;
  return (
    <>
      <div class="toolbar">
        <VersionField label="From version" param="from" value={from} versions={versions} />
        <VersionField label="To version" param="to" value={to} versions={versions} />
        {diff.data && (
          <span class="actions">
            Lines: {total("added")} added, {total("removed")} removed
          </span>
        )}
      </div>
      <Loaded resource={diff}>{({ lines }) => <Diff lines={lines} revealsChange />}</Loaded>
    </>
  );
}

function VersionField({
  param,
  versions,
  ...field
}: {
  label: string;
  param: string;
  value: string;
  versions: number[];
}) {
  const options = versions
    .toReversed()
    .map((id, index): [string, string] => [`${id}`, index === 0 ? `${id} (latest)` : `${id}`]);
  return <SelectField {...field} options={options} onChange={(version) => setQuery({ [param]: version })} />;
}
