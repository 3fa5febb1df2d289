import { expect } from "vitest";

import { carrier, ottla, test } from "./fixtures";

const group = "shipping";

test("an order that is delivered twice books the same parcel", async ({ shop }) => {
  const rule = await ottla.addRule({
    effect: "error",
    api: "OffsetCommit",
    group,
    error: "REBALANCE_IN_PROGRESS",
    times: 1,
  });

  await shop.order("order-6", "Zurich");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-6 = parcel-1", "shipments: order-6 = parcel-1"]);
  expect(carrier.mock.calls[1]).toEqual(carrier.mock.calls[0]);
  expect(await rule.hits()).toBe(1);
});

test("the service continues after a rebalance", async ({ shop }) => {
  await ottla.rebalance({ group });
  await ottla.waitUntilAssigned({ group });

  await shop.order("order-7", "Paris");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-7 = parcel-1"]);
});

test("the service rejoins after its session has expired", async ({ shop }) => {
  await ottla.evictMember({ group });
  await ottla.waitUntilAssigned({ group });

  await shop.order("order-8", "Riva");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-8 = parcel-1"]);
});
