import { bytes, timeSpan } from "../format";

const INT64_MAX = "9223372036854775807";

/** Explains a config's duration or size, such as `(7 d)` for 604800000. Returns "" for any other value. */
export function inUnits(name: string, value: string): string {
  if (value === INT64_MAX || (value === "-1" && /retention\.(ms|bytes)$/.test(name))) return "(no limit)";
  // A short retention is spelled out too, because it is usually a number of days that lacks its unit.
  if (!(name.endsWith("retention.ms") ? /^\d+$/ : /^\d{4,}$/).test(value)) return "";
  if (name.endsWith(".ms")) return `(${timeSpan(Number(value))})`;
  return name.endsWith(".bytes") ? `(${bytes(Number(value))})` : "";
}
