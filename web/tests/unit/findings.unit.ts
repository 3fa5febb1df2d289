import { expect, test } from "@playwright/test";
import { mainFinding } from "../../src/console/groups/findings";

test("a group is only said to keep up if all its partitions do", () => {
  const [keepingUp, fallingBehind] = [{ verdict: "catching_up" }, { verdict: "slower_than_producers" }];
  expect(mainFinding([keepingUp, fallingBehind])).toBe(fallingBehind);
  expect(mainFinding([keepingUp])).toBe(keepingUp);
  expect(mainFinding([])).toBeUndefined();
});
