import { useState } from "preact/hooks";
import { ApiError, request, sentence } from "../api/client";
import type { Compatibility, SchemaVersion, Subject } from "../api/schema";
import { useApi } from "../api/use-api";
import { url } from "../router";
import { ChangeButton } from "../ui/change";
import { TextField } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { ErrorMessage, Problem, Status } from "../ui/status";
import { RegisterSchema } from "./dialogs";

/** Checks an edited copy of the latest version against the subject, without registering it. */
export function CompatibilityCheck(current: Subject) {
  const { name, versions } = current;
  // Pin the version when the tab opens, so that a newly registered version does not replace the user's draft.
  const [version] = useState(String(versions.at(-1)));
  const latest = useApi<SchemaVersion>(url`schema?subject=${name}&version=${version}`, null);
  return <Loaded resource={latest}>{(schema) => <Editor schema={schema} current={current} />}</Loaded>;
}

function Editor({ schema, current }: { schema: SchemaVersion; current: Subject }) {
  const { subject, format, references, text: original } = schema;
  const [text, setText] = useState(original);
  const [checked, setChecked] = useState<{ inputs: string; outcome: Compatibility | ApiError } | null>(null);
  const body = { subject, format, references, text };
  const inputs = JSON.stringify([text, current.compatibility, current.versions]);
  const check = async () => {
    setChecked({ inputs, outcome: await request<Compatibility>("POST", "schema/check", body).catch(ApiError.from) });
  };
  return (
    <div class="columns">
      <TextField label="Proposed schema" rows={25} value={text} onChange={setText} />
      <div class="stack" aria-live="polite">
        <p class="muted">Edit or paste a schema. The check registers nothing.</p>
        <div class="toolbar">
          <button class="button primary" onClick={check}>
            Check
          </button>
          <ChangeButton dialog={<RegisterSchema draft={body} />}>Register</ChangeButton>
        </div>
        {checked?.inputs === inputs && <Outcome outcome={checked.outcome} />}
      </div>
    </div>
  );
}

function Outcome({ outcome }: { outcome: Compatibility | ApiError }) {
  if (outcome instanceof ApiError) return <ErrorMessage>{outcome.message}</ErrorMessage>;
  const { is_compatible, incompatibilities, messages } = outcome;
  if (is_compatible)
    return (
      <p class="box">
        <Status tone="ok">The schema is compatible.</Status>
      </p>
    );
  return (
    <>
      <Problem scenario="schema-break">
        <b>The schema is not compatible.</b>
      </Problem>
      {incompatibilities.map(({ version, path, description, fix }) => (
        <div class="box stack">
          <p class="muted">
            Against version {version}, at <code>{path}</code>
          </p>
          <p>{sentence(description)}</p>
          {fix && (
            <p>
              <b>Fix:</b> {sentence(fix)}
            </p>
          )}
        </div>
      ))}
      {/* Third-party registries return only plain messages, so show those instead. */}
      {incompatibilities.length === 0 && <pre class="code-block">{messages.join("\n")}</pre>}
    </>
  );
}
