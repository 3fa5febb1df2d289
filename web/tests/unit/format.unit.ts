import { expect, test } from "@playwright/test";
import { clock, duration, number, SECOND, withoutAmounts } from "../../src/text/format";

test("a missing number differs from zero", () => {
  expect([null, undefined, 0, 1483].map(number)).toEqual(["—", "—", "0", "1,483"]);
});

test("the clock never shows a time that has not been reached", () => {
  expect(clock(SECOND - 1)).toBe("0.999 s");
});

test("a duration changes its unit at a second and at two minutes", () => {
  const durations = [400, SECOND - 1, SECOND, 2.5 * SECOND, 119 * SECOND, 120 * SECOND];
  expect(durations.map(duration)).toEqual(["0.4 ms", "999 ms", "1 s", "2.5 s", "119 s", "2 min"]);
});

test("a narration without its amounts keeps the numbers in names", () => {
  expect(withoutAmounts(["Broker 2 lags (1,200).", "P1 waits (2.5 s)."])).toBe("Broker 2 lags (). P1 waits ().");
});
