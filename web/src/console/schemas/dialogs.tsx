import { useState } from "preact/hooks";
import { list } from "../../text/format";
import type { Body } from "../api/client";
import type { Registration, Subject } from "../api/schema";
import { navigate, url, withQuery } from "../router";
import { ChangeDialog } from "../ui/change";
import { SelectField, TextField } from "../ui/fields";

type Candidate = Body<"/schemas/register">;

const FORMATS = [
  ["AVRO", "Avro"],
  ["PROTOBUF", "Protobuf"],
  ["JSON", "JSON Schema"],
] as const;

/** What each compatibility level guarantees. */
const LEVELS: Record<string, string> = {
  BACKWARD: "A new version can read the records of the previous one. Upgrade the consumers first.",
  BACKWARD_TRANSITIVE: "A new version can read the records of all earlier ones. Upgrade the consumers first.",
  FORWARD: "The previous version can read the records of a new one. Upgrade the producers first.",
  FORWARD_TRANSITIVE: "All earlier versions can read the records of a new one. Upgrade the producers first.",
  FULL: "A new version and the previous one can read each other's records.",
  FULL_TRANSITIVE: "A new version and all earlier ones can read each other's records.",
  NONE: "Any schema is accepted, even one that breaks the consumers.",
};

/** Registers a schema, and opens its subject. `draft` fills the form. */
export function RegisterSchema({ draft }: { draft?: Candidate }) {
  const [body, setBody] = useState(draft ?? { subject: "", format: "AVRO", text: "" });
  const field = (name: "subject" | "format" | "text") => ({
    value: body[name],
    onChange: (value: string) => setBody({ ...body, [name]: value }),
  });
  return (
    <ChangeDialog<Registration>
      title="Register a schema"
      action="Register"
      path="schemas/register"
      isWide
      body={body.subject && body.text ? body : null}
      preview={(registration) => <p>{describeRegistration(registration, body.subject)}</p>}
      done={({ id, existing_version }) =>
        `${existing_version ? `Nothing was added. Version ${existing_version}` : "The schema"} has id ${id}.`
      }
      onApplied={({ existing_version }) =>
        navigate(withQuery(url`schemas/${body.subject}`, { version: existing_version }))
      }
    >
      <div class="field-row">
        <TextField label="Subject" placeholder="TOPIC-value" {...field("subject")} />
        <SelectField<string> label="Format" options={FORMATS} {...field("format")} />
      </div>
      <TextField label="Schema" rows={10} {...field("text")} />
    </ChangeDialog>
  );
}

function describeRegistration({ is_new_subject, existing_version }: Registration, subject: string): string {
  if (existing_version) return `This schema is version ${existing_version} of the subject, so nothing is added.`;
  if (is_new_subject) return `The schema is valid, and creates the subject “${subject}”.`;
  return "The schema is valid, and compatible with the subject.";
}

/** Sets the compatibility level that a subject's new versions must meet. */
export function SetCompatibility({ name, compatibility }: Subject) {
  const [level, setLevel] = useState(compatibility ?? "BACKWARD");
  return (
    <ChangeDialog
      title="Set the compatibility level"
      action="Save"
      path="schemas/compatibility"
      body={{ subject: name, level } satisfies Body<"/schemas/compatibility">}
      done={() => `The level of ${name} is ${level}.`}
    >
      <SelectField label="Level" hint={LEVELS[level]} options={Object.keys(LEVELS)} value={level} onChange={setLevel} />
    </ChangeDialog>
  );
}

/** Soft-deletes a subject or one of its versions. */
export function DeleteSchemas({ name, versions }: Subject) {
  const [version, setVersion] = useState(String(versions.at(-1)));
  return (
    <ChangeDialog<number[]>
      title="Delete schemas"
      action="Delete"
      path="schemas/delete"
      body={{ subject: name, version: version ? Number(version) : null } satisfies Body<"/schemas/delete">}
      preview={(deleted) => (
        <p>
          This soft-deletes {nameVersions(deleted)}. Existing records can still be decoded, but a producer that may not
          register schemas can no longer use a deleted version.
        </p>
      )}
      done={(deleted) => `Deleted ${nameVersions(deleted)} of ${name}.`}
      onApplied={(deleted) => navigate(deleted.length < versions.length ? url`schemas/${name}` : "schemas")}
    >
      <SelectField<string>
        label="Version"
        options={[...versions.toReversed().map(String), ["", "All versions"]]}
        value={version}
        onChange={setVersion}
      />
    </ChangeDialog>
  );
}

const nameVersions = (versions: number[]) =>
  `${versions.length === 1 ? "version" : "versions"} ${list(versions.map(String))}`;
