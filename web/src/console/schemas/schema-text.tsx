// Colours the text of a schema. JSON and Protobuf have similar enough tokens to share one pattern.

const STRING = String.raw`"(?:[^"\\\n]|\\.)*"`;
const KEYWORDS =
  "syntax|edition|package|import|option|message|enum|oneof|map|repeated|optional|required|reserved|extend|service|rpc";
/** Each group is named after its class. Comments look like keys. Unlike a field name, a keyword starts its line. */
const TOKEN = new RegExp(
  [
    String.raw`(?<key>${STRING}(?=\s*:)|//.*|/\*[^]*?(?:\*/|$))`,
    `(?<string>${STRING})`,
    String.raw`(?<literal>-?\b\d[\w.]*|\b(?:true|false|null)\b)`,
    String.raw`(?<keyword>\b(?:${KEYWORDS})\b(?<=(?:^|\n)[ \t]*\w+))`,
  ].join("|"),
  "g",
);

/** Shows an Avro, Protobuf or JSON schema. */
export function SchemaText({ text }: { text: string }) {
  const parts = [];
  let end = 0;
  for (const { 0: token, index, groups = {} } of text.matchAll(TOKEN)) {
    const kind = Object.keys(groups).find((name) => groups[name] !== undefined);
    parts.push(text.slice(end, index), <span class={`code-${kind}`}>{token}</span>);
    end = index + token.length;
  }
  return <>{[...parts, text.slice(end)]}</>;
}
