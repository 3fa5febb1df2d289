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
import { InlineJson, JsonTree } from "./json";

/** Characters that would be invisible, or would reorder the text around them. */
const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}\u200b\ufeff]/gu;
const BYTES_PER_LINE = 16;
const GUESS = "The bytes look like an integer. Choose a format if they are something else.";
/** Text between these lengths has a tooltip, because a table may cut it off. */
const [TOOLTIP_LENGTH, MAX_TOOLTIP_LENGTH] = [32, 300];

/** Shows a key or value inline. `absent` is the text to show for null. */
export function InlinePayload({ payload, absent = "null" }: { payload: Payload | null; absent?: string }) {
  if (!payload?.text) return <span class="tag">{payload ? "empty" : absent}</span>;
  const { syntax, is_guess, is_truncated, decode_error } = payload;
  const [tag, text] = [tagOf(payload), inlineText(payload)];
  const explanation = decode_error ? sentence(decode_error) : is_guess ? GUESS : undefined;
  return (
    <>
      {tag && (
        <span class={decode_error ? "tag bad" : "tag"} title={explanation}>
          {tag}
        </span>
      )}{" "}
      <code title={text.length > TOOLTIP_LENGTH && text.length < MAX_TOOLTIP_LENGTH ? text : undefined}>
        {syntax === "json" ? <InlineJson json={text} /> : text}
        {is_truncated && "…"}
      </code>
    </>
  );
}

/** Returns roughly how many characters `InlinePayload` takes. */
export function inlineLength(payload: Payload | null | undefined): number {
  if (!payload?.text) return "empty".length;
  const tag = tagOf(payload);
  return inlineText(payload).length + (tag ? tag.length + 2 : 0);
}

const tagOf = ({ decode_error, is_guess, format }: Payload) =>
  decode_error ? "not decoded" : is_guess ? `${format}?` : format === "binary" ? format : null;

const inlineText = ({ text, syntax }: Payload) => (syntax === "hex" ? text.replace(/..\B/g, "$& ") : visible(text));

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
  const { text, syntax, format, size_bytes, is_guess, is_truncated, decode_error } = payload;
  const aside = (
    <>
      <span class="muted">
        {format}
        {is_guess && " (a guess)"} · {bytes(size_bytes)}
      </span>
      {syntax === "json" && /^[{[]/.test(text) && <Checkbox label="Indent" value={isIndented} onChange={setIndented} />}
      {!is_truncated && <CopyButton text={text} />}
      {children}
    </>
  );
  return (
    <Section title={title} aside={aside}>
      {decode_error && <Problem scenario="schema-break">Not decoded. {sentence(decode_error)}</Problem>}
      {is_truncated && <p class="muted">Only the beginning is shown.</p>}
      <div class={`code-block record-payload ${syntax}`} tabindex={0}>
        {syntax === "hex" && hexDump(text)}
        {syntax === "text" && visible(text)}
        {syntax === "json" &&
          (isIndented ? <JsonTree key={text} json={visible(text)} /> : <InlineJson json={visible(text)} />)}
      </div>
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
