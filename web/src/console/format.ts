// Formats the measurements of a real cluster. Each function shows an unknown value as a dash, never as zero.

import { isUtc } from "../shell/preferences";
import { number } from "../text/format";
import { clockChange } from "./clock-change";

type Measured = number | null | undefined;

const UNKNOWN = "—";
/** A time that is ahead by less is put down to the difference between two clocks. */
const CLOCK_SKEW_MS = 60_000;
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact", maximumFractionDigits: 1 });
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const DATE_TIME = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d(?:\.\d{1,3})?)?)? ?(Z|UTC|[+-]\d\d:\d\d)?$/;
const TIME_UNITS_MS = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000 });

/** Formats an integer exactly, including a 64-bit one that the API sends as a string: `9,007,199,254,740,993`. */
export const integer = (value: Measured | string | bigint) =>
  value == null ? UNKNOWN : String(value).replace(/\B(?=(\d{3})+$)/g, ",");

/** Formats a number in a few characters: `12.4K`. */
export const compact = (value: Measured) => (value == null ? UNKNOWN : COMPACT.format(value));

/** Formats a size: `212 B`, `1.5 GiB`. */
export function bytes(value: Measured): string {
  if (value == null) return UNKNOWN;
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), BYTE_UNITS.length - 1);
  return `${number(value / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

/** Formats a duration in its largest unit: `250 ms`, `42 s`, `1.5 h`, `7 d`. */
export function timeSpan(ms: Measured): string {
  if (ms == null) return UNKNOWN;
  const [unit, unit_ms] = TIME_UNITS_MS.find(([, unit_ms]) => ms >= unit_ms) ?? ["ms", 1];
  const value = ms / unit_ms;
  return `${number(value < 10 ? value : Math.round(value))} ${unit}`;
}

/** Formats the age of a Unix timestamp: `42 s ago`, or `in 30 d` for a producer's date in the future. */
export function ago(time_ms: Measured): string {
  if (time_ms == null) return UNKNOWN;
  const age_ms = Date.now() - time_ms;
  if (age_ms < -CLOCK_SKEW_MS) return `in ${timeSpan(-age_ms)}`;
  return age_ms < 1000 ? "just now" : `${timeSpan(age_ms - (age_ms % 1000))} ago`;
}

/**
 * Formats a Unix timestamp in the chosen time zone: `2026-03-01 12:03:11.204 -05:00`, or `... UTC`. Out-of-range values
 * stay numbers.
 */
export function dateTime(time_ms: Measured, precision: "s" | "ms" = "s"): string {
  if (time_ms == null) return UNKNOWN;
  const offset_min = isUtc.value ? 0 : localOffset(time_ms);
  const shifted = new Date(time_ms + offset_min * 60_000);
  if (Number.isNaN(shifted.getTime())) return String(time_ms);
  return `${shifted
    .toISOString()
    .replace("T", " ")
    .slice(0, precision === "ms" ? -1 : -5)} ${utcOffset(offset_min)}`;
}

/** Like `dateTime`, without the date. */
export const timeOfDay = (time_ms: Measured) => dateTime(time_ms).replace(/^\S+ /, "");

/** Names the chosen time zone at a Unix timestamp: `UTC`, `UTC-5` or `UTC+5:30`. */
export const zoneName = (time_ms: Measured) =>
  timeOfDay(time_ms)
    .replace(/^\S+ /, "")
    .replace(/^([+-])0?(\d+)(:00)?/, "UTC$1$2");

/**
 * The inverse of `dateTime`, or null for text that is invalid or has two readings. The later parts are optional; the
 * zone is the chosen one.
 */
export function parseDateTime(text: string): number | null {
  const [, date, minutes = "00:00", seconds = "", zone = isUtc.value ? "Z" : ""] = DATE_TIME.exec(text.trim()) ?? [];
  const time_ms = Date.parse(`${date}T${minutes}${seconds}${zone.replace("UTC", "Z")}`);
  // `Date.parse` moves a day such as February 30 into the next month.
  const isValid = date && !Number.isNaN(time_ms) && new Date(date).toISOString().startsWith(date);
  return isValid && dateTimeDoubt(text) === null ? time_ms : null;
}

/** Names both readings of a local time that a change of the clocks repeats or skips. Returns null for other text. */
export function dateTimeDoubt(text: string): string | null {
  const [, date, minutes, seconds = "", zone] = DATE_TIME.exec(text.trim()) ?? [];
  if (!minutes || zone || isUtc.value) return null;
  const change = clockChange(Date.parse(`${date}T${minutes}${seconds}Z`), localOffset);
  if (!change) return null;

  const [before, after] = change.offsets_min.map(
    (offset_min) => `${date} ${minutes}${seconds} ${utcOffset(offset_min)}`,
  );
  const cause = change.isRepeated
    ? "occurs twice, because the clocks go back"
    : "is skipped when the clocks go forward";
  return `That time ${cause}. Write ${before} or ${after}`;
}

/** Returns how many minutes the browser's time zone is ahead of UTC at a Unix timestamp. */
const localOffset = (time_ms: number) => -Math.round(new Date(time_ms).getTimezoneOffset());

function utcOffset(offset_min: number): string {
  const offset = new Date(Math.abs(offset_min) * 60_000).toISOString().slice(11, 16);
  return offset_min === 0 ? "UTC" : `${offset_min < 0 ? "-" : "+"}${offset}`;
}

/** Formats a fraction as a percentage: `42%`. */
export const percent = (fraction: Measured) => (fraction == null ? UNKNOWN : `${Math.round(fraction * 100)}%`);

/** Formats a rate: `1.5 MiB/s`. */
export const byteRate = (value: Measured) => (value == null ? UNKNOWN : `${bytes(Math.ceil(value))}/s`);
