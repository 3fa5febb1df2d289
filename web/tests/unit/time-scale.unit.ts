import { expect, test } from "@playwright/test";
import { linearScale, stepScale } from "../../src/frame/time-scale";
import type { View } from "../../src/simulation/view";
import { SECOND } from "../../src/text/format";
import { partial } from "./states";

const STEPS = [
  { id: "a", t_us: 1000, seq: 1 },
  { id: "b", t_us: 2000, seq: 2 },
  { id: "c", t_us: 60 * SECOND, seq: 3 },
];
const scale = stepScale(["a", "b", "c", "d"], partial<View>({ steps: STEPS, state: {}, t_us: 60 * SECOND }));

test("a linear scale snaps to tenths of a second", () => {
  expect(linearScale(10 * SECOND).timeAt(0.126)).toBe(1_300_000);
});

test("steps are spaced evenly, whatever their times", () => {
  expect(STEPS.map(({ t_us }) => scale.positionOf(t_us))).toEqual([0.125, 0.375, 0.625]);
});

test("the handle stays before a step that has not happened", () => {
  expect(scale.positionOf(3600 * SECOND)).toBeLessThan(0.875);
});

test("a position maps back to its time", () => {
  for (const t_us of [0, 1500, 30 * SECOND, 62 * SECOND]) {
    expect(scale.timeAt(scale.positionOf(t_us))).toBeCloseTo(t_us);
  }
});
