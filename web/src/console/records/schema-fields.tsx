// Chooses a registered schema, to produce or to read records with.

import type { List } from "../api/client";
import type { Subject, Template } from "../api/schema";
import { useSession } from "../api/session";
import { useApi } from "../api/use-api";
import { url, withQuery } from "../router";
import { SelectField } from "../ui/fields";

/** A version of a subject and, for Protobuf, one of its messages. An empty message is the first. */
export interface SchemaChoice {
  subject: string;
  version: string;
  message: string;
}

/** Returns the choice of a subject's latest version. */
export const latestOf = (subject: string): SchemaChoice => ({ subject, version: "latest", message: "" });

/** Returns `SUBJECT:VERSION`. */
export const schemaName = ({ subject, version }: SchemaChoice) => `${subject}:${version}`;

/** Loads the registry's subjects, if there is a registry. */
export const useSubjects = () => useApi<List<string>>(useSession().has_registry ? "subjects" : null, null);

interface SchemaFieldsProps {
  /** `Key` or `Value`. */
  part: string;
  subjects: string[];
  value: SchemaChoice;
  onChange(value: SchemaChoice): void;
  /** Offers a button that passes the schema's template to this function. */
  onTemplate?(json: string): void;
}

/** The fields for a subject, its version and its message. */
export function SchemaFields({ part, subjects, value, onChange, onTemplate }: SchemaFieldsProps) {
  const { subject, version, message } = value;
  const versions = useApi<Subject>(url`subject?name=${subject}`, null).data?.versions ?? [];
  const template = useApi<Template>(withQuery("records/template", { schema: schemaName(value), message }), null).data;
  const { messages = [], text } = template ?? {};
  return (
    <>
      <SelectField<string>
        label={`${part} subject`}
        options={subjects}
        value={subject}
        onChange={(subject) => onChange(latestOf(subject))}
      />
      <SelectField<string>
        label="Version"
        options={[["latest", "Latest"], ...versions.map(String).reverse()]}
        value={version}
        onChange={(version) => onChange({ subject, version, message: "" })}
      />
      {(message || messages.length > 1) && (
        <SelectField<string>
          label="Message"
          options={template ? messages : [message]}
          value={message || (messages[0] ?? "")}
          onChange={(message) => onChange({ ...value, message })}
        />
      )}
      {onTemplate && (
        <button type="button" class="button" disabled={!text} onClick={() => text && onTemplate(text)}>
          Insert template
        </button>
      )}
    </>
  );
}
