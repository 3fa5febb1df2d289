import { expect, test } from "@playwright/test";
import { chartPlaceholder } from "../../src/console/ui/chart-placeholder";

test("a chart without a line says why, instead of showing empty axes", () => {
  expect(chartPlaceholder([1], [{ values: [5] }])).toBe("Collecting measurements…");
  expect(chartPlaceholder([1, 2], [{ values: [null, null] }])).toBe("Unknown during this period.");
  expect(chartPlaceholder([1, 2], [{ values: [null, null] }, { values: [0, 0] }])).toBeNull();
});
