import { expect, test } from "@playwright/test";
import { excerptsOf } from "../../src/pages/live/excerpts";
import { group, state, topic } from "./states";

test("small topics share an excerpt, and a large one spans several", () => {
  const excerpts = excerptsOf(state({ topics: [topic("a", 3), topic("b", 2), topic("c", 9), topic("d")] }));
  expect(excerpts.map(({ name }) => name)).toEqual(["a, b", "c from P0", "c from P6, d"]);
});

test("an excerpt has only the groups of its topics", () => {
  const billing = group("billing", "b");
  const excerpts = excerptsOf(state({ topics: [topic("a", 6), topic("b")], groups: [billing] }));
  expect(excerpts.map(({ state }) => state.groups)).toEqual([[], [billing]]);
});
