import { useState } from "preact/hooks";
import { Command, CopyButton } from "../../controls/command";
import type { List } from "../api/client";
import type { ConnectionGuide } from "../api/schema";
import { useApi } from "../api/use-api";
import { withQuery } from "../router";
import { Dialog } from "../ui/dialog";
import { SelectField } from "../ui/fields";
import { Loaded } from "../ui/loaded";

/** Shows a program that connects to this cluster, in the language that the user chooses. */
export default function SnippetDialog() {
  const guides = useApi<List<ConnectionGuide>>(withQuery("snippets", { host: location.hostname }), null);
  return (
    <Dialog title="Connect an application" isWide>
      <div class="snippets">
        <Loaded resource={guides}>{({ items }) => <Guides guides={items} />}</Loaded>
      </div>
    </Dialog>
  );
}

function Guides({ guides }: { guides: ConnectionGuide[] }) {
  const [name, setName] = useState("");
  const [language, setLanguage] = useState("");
  const guide = guides.find((guide) => guide.name === name) ?? guides[0];
  const snippet = guide?.snippets.find((snippet) => snippet.language === language) ?? guide?.snippets[0];
  if (!guide || !snippet) return <p>This node has no listener for clients.</p>;

  const languages = guide.snippets.map(({ language }) => language);
  return (
    <>
      <div class="field-row">
        <SelectField label="Language" value={snippet.language} options={languages} onChange={setLanguage} />
        {guides.length > 1 && (
          <SelectField
            label="Listener"
            value={guide.name}
            options={guides.map(({ name }) => name)}
            onChange={setName}
          />
        )}
      </div>
      <ol>
        {guide.prerequisites.map(({ text, command }) => (
          <li>
            {text}
            {command && <Command text={command} />}
          </li>
        ))}
        <li>
          <header>
            <span>
              Save this as <code>{snippet.file}</code>, and run it. It writes a record, and reads it back.
            </span>
            <CopyButton text={snippet.code} />
          </header>
          <pre class="code-block" tabindex={0} aria-label={snippet.file}>
            {snippet.code}
          </pre>
        </li>
      </ol>
    </>
  );
}
