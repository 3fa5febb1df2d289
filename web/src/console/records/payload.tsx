// Shows keys and values. They are untrusted, so they are rendered only as text nodes, and are never parsed here.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { sentence } from "../api/client";
import type { Payload } from "../api/schema";
import { bytes } from "../format";
import { CopyButton } from "../../controls/command";
import { Checkbox } from "../ui/fields";
import { Section } from "../ui/page";
import { Problem } from "../ui/status";

/** Characters that would be invisible, or would reorder the text around them. */
const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}\u200b\ufeff]/gu;
const BYTES_PER_LINE = 16;

/** Shows a key or value inline. `absent` is the text to show for null. */
export function InlinePayload({ payload, absent = "null" }: { payload: Payload | null; absent?: string }) {
  if (!payload?.text) return <span class="tag">{payload ? "empty" : absent}</span>;
  const { text, is_binary, is_truncated, decode_error } = payload;
  return (
    <>
      {decode_error ? (
        <span class="tag bad" title={sentence(decode_error)}>
          not decoded
        </span>
      ) : (
        is_binary && <span class="tag">binary</span>
      )}{" "}
      <code>
        {is_binary ? text.replace(/..\B/g, "$& ") : visible(text)}
        {is_truncated && "…"}
      </code>
    </>
  );
}

/** Shows a key or value in full. `children` are additional action buttons. */
export function PayloadSection(props: {
  title: string;
  payload: Payload | null;
  absent?: string;
  children?: ComponentChildren;
}) {
  const { title, payload, absent, children } = props;
  const [isIndented, setIndented] = useState(true);
  if (!payload?.text)
    return (
      <Section title={title}>
        <p>
          <InlinePayload payload={payload} absent={absent} />
        </p>
      </Section>
    );
  const { text, pretty, schema, size_bytes, is_binary, is_truncated, decode_error } = payload;
  const aside = (
    <>
      <span class="muted">
        {schema ?? (is_binary ? "Binary" : pretty ? "JSON" : "Text")} · {bytes(size_bytes)}
      </span>
      {pretty && pretty !== text && <Checkbox label="Indent" value={isIndented} onChange={setIndented} />}
      {!is_truncated && <CopyButton text={text} />}
      {children}
    </>
  );
  return (
    <Section title={title} aside={aside}>
      {decode_error && <Problem scenario="schema-break">Not decoded. {sentence(decode_error)}</Problem>}
      {is_truncated && <p class="muted">Only the beginning is shown.</p>}
      <pre class="code-block record-payload" tabindex={0}>
        {is_binary ? hexDump(text) : visible((isIndented && pretty) || text)}
      </pre>
    </Section>
  );
}

const visible = (text: string) =>
  text.replace(HIDDEN, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

function hexDump(hex: string): string {
  const digits = hex.match(/../g) ?? [];
  const lines = [];
  for (let start = 0; start < digits.length; start += BYTES_PER_LINE) {
    const line = digits.slice(start, start + BYTES_PER_LINE);
    const ascii = String.fromCharCode(...line.map((byte) => parseInt(byte, 16))).replace(/[^ -~]/g, ".");
    lines.push(`${start.toString(16).padStart(4, "0")}  ${line.join(" ").padEnd(3 * BYTES_PER_LINE)} ${ascii}`);
  }
  return lines.join("\n");
}
