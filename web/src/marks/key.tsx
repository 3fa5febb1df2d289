// The color and the letter of a record key. Both depend only on the key, so a key looks the same in every drawing.

/** The number of `.key-N` classes in `styles/cells.css`. */
const COLORS = 7;
/** Numbered keys use the letters A to T. This count divides 100, and shares no factor with `COLORS`. */
const LETTERS = 20;

/** Splits a key such as `order-1003` into its stem and the last two digits of its number. */
function parse(key: string): { stem: string; serial?: number } {
  const stem = key.replace(/\d{1,20}$/, "");
  return stem === key ? { stem } : { stem, serial: Number(key.slice(stem.length).slice(-2)) };
}

/** Returns a named key's initial. Numbered keys count through the alphabet: `order-1001` is A and `order-1002` is B. */
export function keyLetter(key: string): string {
  const { serial } = parse(key);
  return serial === undefined
    ? ([...key][0]?.toUpperCase() ?? "")
    : String.fromCharCode(65 + ((serial + LETTERS - 1) % LETTERS));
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
export const KeyBadge = ({ name }: { name: string | null }) => (
  <span class={`key-badge ${keyClass(name)}`} data-letter={name && keyLetter(name)} aria-hidden="true" />
);

export const KeyName = ({ name }: { name: string | null }) => (
  <span class="key-name">
    <KeyBadge name={name} />
    {name ?? "no key"}
  </span>
);
