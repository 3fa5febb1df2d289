// The color and the symbol of a record key. A key looks the same in every drawing of a run.

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Run, Spec } from "../contract";
import { range } from "./geometry";

/** The number of `.key-N` classes in `styles/cells.css`. */
const COLORS = 7;
/** The letters of numbered keys. Their count exceeds the sandbox's 50 keys, and shares no factor with `COLORS`. */
const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/** A key of up to this many characters can be its own symbol. */
const SYMBOL_LENGTH = 2;

/** Splits a key such as `order-1003` into its stem and the last two digits of its number. */
function parse(key: string): { stem: string; serial?: number } {
  const stem = key.replace(/\d{1,20}$/, "");
  return stem === key ? { stem } : { stem, serial: Number(key.slice(stem.length).slice(-2)) };
}

/** Returns a named key's initial. Numbered keys count through the alphabet: `order-1001` is A and `order-1002` is B. */
export function keyLetter(key: string): string {
  const { serial } = parse(key);
  return serial === undefined ? initialOf(key) : (LETTERS.at((serial - 1) % LETTERS.length) ?? "");
}

export const initialOf = (key: string) => [...key][0]?.toUpperCase() ?? "";

/** Whether a key is too long to be taken for another key's symbol. */
export const isLongerThanSymbol = (key: string) => [...key].length > SYMBOL_LENGTH;

/** The result of `keySymbols` for the run that is drawn. Any other key is drawn as its `keyLetter`. */
export const KeySymbolsContext = createContext<ReadonlyMap<string, string>>(new Map());

/**
 * Gives each key that a command has sent a symbol of its own, in the manner of the chemical elements: `Al` for
 * Alexandra, and then `Ae` for Alexander. The reader can type any key, and two keys with one letter would look like
 * one key in two partitions. Later commands never change an earlier key's symbol.
 */
export function keySymbols(spec: Spec | undefined, commands: Run["commands"] = []): Map<string, string> {
  const generated = (spec?.producers ?? []).flatMap(({ keys }) =>
    keys && "n" in keys ? range(1, keys.n + 1).map((serial) => `${keys.prefix}${serial}`) : [],
  );
  const taken = new Set(generated.map(keyLetter));

  const symbols = new Map<string, string>();
  for (const { cmd } of commands) {
    const key = cmd.type === "send" && cmd.key;
    if (!key || symbols.has(key) || generated.includes(key)) continue;

    const [, ...rest] = key.replace(/\s/g, "");
    const endings = [...rest, ...range(2, taken.size + 3)];
    const abbreviations = endings.map((ending) => `${initialOf(key)}${ending}`);
    const candidates = isLongerThanSymbol(key) ? abbreviations : [key, ...abbreviations];

    const symbol = candidates.find((candidate) => !taken.has(candidate)) ?? key;
    taken.add(symbol);
    symbols.set(key, symbol);
  }
  return symbols;
}

/**
 * Returns the class that sets `--key` (a fill) and `--key-edge` (a line). Any 100 consecutive numbered keys differ in
 * their color or their letter. A record without a key is gray.
 */
export function keyClass(key: string | null | undefined): string {
  if (key == null) return "keyless";
  const { stem, serial = 0 } = parse(key);
  const hash = [...stem].reduce((hash, letter) => (hash * 29 + letter.charCodeAt(0)) % 65521, 0);
  return `key-${(hash + serial) % COLORS}`;
}

/** A small copy of a key's cell, for HTML. */
export function KeyBadge({ name }: { name: string | null }) {
  const symbols = useContext(KeySymbolsContext);
  const symbol = name && (symbols.get(name) ?? keyLetter(name));
  return <span class={`key-badge ${keyClass(name)}`} data-letter={symbol} aria-hidden="true" />;
}

export const KeyName = ({ name }: { name: string | null }) => (
  <span class="key-name">
    <KeyBadge name={name} />
    {name ?? "no key"}
  </span>
);
