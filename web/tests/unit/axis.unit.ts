import { expect, test } from "@playwright/test";
import { layoutAxis } from "../../src/closeups/axis";

const SPACE = { x: 100, pitch: 10, slots: 8 };

test("an empty log has one empty span", () => {
  expect(layoutAxis(SPACE, 0, [])).toMatchObject({ offsets: [], spans: [{ from: 0, to: 0 }], folds: [] });
});

test("a log is folded between a distant mark and its end", () => {
  const axis = layoutAxis(SPACE, 1000, [10]);
  expect(axis.offsets).toEqual([8, 9, 10, 11, 997, 998, 999]);
  expect(axis.folds).toEqual([{ from: 12, to: 997 }]);
  expect([8, 12, 500, 997].map(axis.x)).toEqual([100, 140, 145, 150]);
});

test("a mark stays visible wherever it is, and the log fits its slots", () => {
  for (let mark = 0; mark < 30; mark++) {
    const axis = layoutAxis(SPACE, 30, [mark]);
    expect(axis.offsets).toContain(mark);
    expect(axis.offsets.length + axis.folds.length).toBeLessThanOrEqual(SPACE.slots);
  }
});
