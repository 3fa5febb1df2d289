import { expect, test } from "@playwright/test";
import { TopicRanking } from "../../src/pages/live/ranking";
import { topic } from "./states";

test("troubled topics come first and then the busiest, whose order ignores small changes", () => {
  const ranking = new TopicRanking();
  const topics = [topic("_schemas"), topic("idle"), topic("a"), topic("b"), topic("offline", 1, [1], null)];
  const orderAt = (rates: Record<string, number>) => {
    ranking.observe(Object.entries(rates).map(([topic, records_per_second]) => ({ topic, records_per_second })));
    return ranking.sorted(topics, [new Set(["offline"])]).map(({ id }) => id);
  };
  expect(orderAt({ a: 10, b: 11 })).toEqual(["offline", "b", "a", "idle", "_schemas"]);
  expect(orderAt({ a: 12, b: 9 })[1]).toBe("b");
  expect(orderAt({ a: 50, b: 9 })[1]).toBe("a");
});

test("the more urgent problem comes first, and the busiest of the topics that share a problem", () => {
  const ranking = new TopicRanking();
  ranking.observe(["busy", "healthy"].map((topic) => ({ topic, records_per_second: 10 })));
  const topics = ["healthy", "abandoned", "busy", "offline"].map((id) => topic(id));
  const troubled = [new Set(["offline"]), new Set(["abandoned", "busy", "offline"])];
  expect(ranking.sorted(topics, troubled).map(({ id }) => id)).toEqual(["offline", "busy", "abandoned", "healthy"]);
});
