import { expect, test } from "@playwright/test";
import type { Client } from "../../src/console/api/schema";
import { flowsOf, squareBytes } from "../../src/pages/live/flows";
import { partial, state } from "./states";

test("a producer's rate is divided by growth between the partitions that it reaches, whether drawn or not", () => {
  const partitions = [1, 50, 3].map((rate, id) => ({ id, leader: id + 1, rate }));
  const whole = state({ topics: [{ id: "a", partitions }] });
  const drawn = state({ topics: [{ id: "a", partitions: partitions.slice(0, 2) }] });
  const client = partial<Client>({ brokers: [1, 3], produces: [{ topic: "a", bytes_per_second: 40_000 }] });
  const flows = flowsOf(whole, drawn, new Map([["prod:web", client]]), [client]);
  expect(flows).toEqual([{ client: "prod:web", part: "a/0", broker: 1, bytes_per_second: 10_000 }]);
  expect(squareBytes(flows)).toBe(1024);
});
