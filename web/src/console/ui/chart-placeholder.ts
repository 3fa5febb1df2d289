/** Returns the text that replaces a chart without a line, or null if there is a line to draw. */
export function chartPlaceholder(times_ms: number[], series: { values: (number | null)[] }[]): string | null {
  if (times_ms.length < 2) return "Collecting measurements…";

  const hasKnownValue = series.some(({ values }) => values.some((value) => value !== null));
  return hasKnownValue ? null : "Unknown during this period.";
}
