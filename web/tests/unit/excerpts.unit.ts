import { expect, test } from "@playwright/test";
import { countPartitions } from "../../src/cluster/entities";
import { excerptsOf } from "../../src/pages/live/excerpts";
import { group, state, topic } from "./states";

test("small topics share an excerpt, and a large one spans several", () => {
  const excerpts = excerptsOf(state({ topics: [topic("a", 3), topic("b", 2), topic("c", 9), topic("d")] }));
  expect(excerpts.map(({ name }) => name)).toEqual(["a, b", "c from P0", "c from P6, d"]);
  expect(excerpts[2]?.state.topics.map(countPartitions)).toEqual(["3 of 9 partitions", "1 partition"]);
});

test("an excerpt has only the groups of its topics", () => {
  const billing = group("billing", "b");
  const excerpts = excerptsOf(state({ topics: [topic("a", 6), topic("b")], groups: [billing] }));
  expect(excerpts.map(({ state }) => state.groups)).toEqual([[], [billing]]);
});
