// Colours, indents and folds JSON. The text is split into tokens but never parsed, so numbers keep their digits,
// repeated keys stay, and the beginning of a truncated value works too.

import { useMemo, useState } from "preact/hooks";

const TOKEN = /"(?:[^"\\]|\\.?)*(?:":?|$)|[{[][}\]]?|[}\],]|[^"{}[\],]+/gs;
/** Deeper levels are not indented any further, because the text would grow quadratically. */
const MAX_INDENT = 24;

interface Line {
  depth: number;
  tokens: string[];
  /** For a line that opens an object or an array, the index of the line that closes it. */
  end?: number;
}

const tokensOf = (json: string) => json.match(TOKEN) ?? [];

/** Shows JSON that has no whitespace on one line. */
export const InlineJson = ({ json }: { json: string }) => <>{tokensOf(json).map((it) => coloured(it))}</>;

/** Shows JSON that has no whitespace with one member per line. */
export function JsonTree({ json }: { json: string }) {
  const lines = useMemo(() => linesOf(json), [json]);
  const [folded, setFolded] = useState<number[]>([]);
  const rows = [];
  for (let index = 0, line; (line = lines[index]); index++) {
    const [start, isFolded] = [index, folded.includes(index)];
    if (isFolded) index = line.end ?? index;
    rows.push(
      <div key={start}>
        {"  ".repeat(Math.min(line.depth, MAX_INDENT))}
        {line.end !== undefined && (
          <button
            type="button"
            aria-expanded={!isFolded}
            aria-label={line.tokens.length > 1 ? `Contents of ${line.tokens[0]?.slice(0, -1)}` : "Contents"}
            onClick={() => setFolded(isFolded ? folded.filter((it) => it !== start) : [...folded, start])}
          />
        )}
        {line.tokens.map((it) => coloured(it, " "))}
        {isFolded && ` … ${lines[index]?.tokens.join("") ?? ""}`}
      </div>,
    );
  }
  return <>{rows}</>;
}

function coloured(token: string, afterKey = "") {
  if (/^[{}[\],]/.test(token)) return token;
  if (token.endsWith('":') && token.length > 2) return <span class="code-key">{token + afterKey}</span>;
  return <span class={token.startsWith('"') ? "code-string" : "code-literal"}>{token}</span>;
}

function linesOf(json: string): Line[] {
  const lines: Line[] = [];
  const open: Line[] = [];
  let line: Line | null = null;
  for (const token of tokensOf(json)) {
    const closed = token === "}" || token === "]" ? open.pop() : undefined;
    if (closed) closed.end = lines.length;
    if (closed || !line) lines.push((line = { depth: open.length, tokens: [] }));
    line.tokens.push(token);
    if (token === "{" || token === "[") open.push(line);
    if (token === "{" || token === "[" || token === ",") line = null;
  }
  for (const unclosed of open) unclosed.end = lines.length;
  return lines;
}
