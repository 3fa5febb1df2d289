/** Two sentences of narration: the current situation, then its cause or consequence. */
export type NarrationText = readonly [string, string];

/** One second in microseconds, the unit of all simulation times. */
export const SECOND = 1_000_000;

const GROUPED = new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 });
const LIST = new Intl.ListFormat("en-GB");
const SMALL = "no one two three four five six seven eight nine ten eleven twelve".split(" ");

/** Formats a number as `1,483`, or a missing value as a dash. */
export const number = (value: number | null | undefined) => (value == null ? "—" : GROUPED.format(value));
/** Formats a count: `1 record`, `1,483 records`. */
export const count = (value: number, one: string, many = `${one}s`) => `${number(value)} ${value === 1 ? one : many}`;
/** Spells out numbers up to twelve: `three`. */
export const spellOut = (value: number) => SMALL[value] ?? number(value);
/** Formats a count with small numbers spelled out: `one record`, `three records`. */
export const spelledCount = (value: number, one: string, many = `${one}s`) =>
  `${spellOut(value)} ${value === 1 ? one : many}`;
/** Formats a time in seconds: `48.214`. */
export const seconds = (t_us: number) => (Math.floor(t_us / 1000) / 1000).toFixed(3);
/** Formats a time with its unit: `48.214 s`. */
export const clock = (t_us: number) => `${seconds(t_us)} s`;
/** Formats a list: `P0, P1 and P2`. */
export const list = (items: string[]) => LIST.format(items);
export const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
/** Removes the amounts from a narration. The numbers in names, such as `Broker 2` and `P1`, remain. */
export const withoutAmounts = (text: NarrationText) => text.join(" ").replace(/(?<!Broker )\b\d[\d,.]*( m?s\b)?/g, "");
/** Returns the message of a thrown value. */
export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

/** Formats a duration: `0.4 ms`, `7 ms`, `2.5 s`, `45 s`, `5 min`. */
export function duration(us: number): string {
  if (us < 1000) return `${number(us / 1000)} ms`;
  if (us < SECOND) return `${Math.floor(us / 1000)} ms`;
  if (us < 10 * SECOND) return `${number(us / SECOND)} s`;
  return us < 120 * SECOND ? `${Math.round(us / SECOND)} s` : `${number(us / 60 / SECOND)} min`;
}
