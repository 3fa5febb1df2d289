// The formats and the columns of the record table. Both are in the URL.

import { useState } from "preact/hooks";
import { capitalize } from "../../text/format";
import { queryParam, setQuery } from "../router";
import { SelectField, TextField } from "../ui/fields";
import { FORMATS } from "./formats";
import { SchemaFields, latestOf, schemaName, useSubjects, type SchemaChoice } from "./schema-fields";

const SUBJECT = "subject";

/** Returns the additional columns. A comma in quotes belongs to a name. */
export const columnsFromUrl = () => (queryParam("columns").match(/(?:"(?:[^"\\]|\\.)*"|[^,\s])+/g) ?? []) as string[];

/** Edits the formats and the columns. */
export function ViewOptions() {
  const [draft, setDraft] = useState<string | null>(null);
  const subjects = useSubjects().data?.items ?? [];
  const submit = (event: Event) => {
    event.preventDefault();
    if (draft !== null) setQuery({ columns: draft });
    setDraft(null);
  };
  return (
    <form class="record-fields" aria-label="Formats and columns" onSubmit={submit}>
      <FormatFields field="key" subjects={subjects} />
      <FormatFields field="value" subjects={subjects} />
      <TextField
        label="Columns"
        placeholder="value.customer.name, value.total, header.source"
        value={draft ?? queryParam("columns")}
        onChange={setDraft}
      />
      <button class="button">Show columns</button>
    </form>
  );
}

function FormatFields({ field, subjects }: { field: "key" | "value"; subjects: string[] }) {
  const format = queryParam(`${field}_format`);
  const setFormat = (format: string) => setQuery({ [`${field}_format`]: format });
  const setSchema = (it: SchemaChoice) => setFormat(`schema:${schemaName(it)}${it.message && `#${it.message}`}`);
  const [, subject, version = "latest", message = ""] =
    /^schema:(.+?)(?::(latest|\d+))?(?:#([^#]*))?$/.exec(format) ?? [];
  const first = subjects[0];
  return (
    <>
      <SelectField<string>
        label={`${capitalize(field)} format`}
        options={first === undefined ? FORMATS : [...FORMATS, [SUBJECT, "Schema, without an id"]]}
        value={subject ? SUBJECT : format}
        onChange={(it) => (it === SUBJECT && first ? setSchema(latestOf(first)) : setFormat(it))}
      />
      {subject && (
        <SchemaFields
          part={capitalize(field)}
          subjects={subjects}
          value={{ subject, version, message }}
          onChange={setSchema}
        />
      )}
    </>
  );
}
