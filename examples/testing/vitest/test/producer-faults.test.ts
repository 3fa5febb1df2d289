import { expect } from "vitest";

import { ottla, test } from "./fixtures";

const shipments = { api: "Produce", topic: "shipments" };

test("a lost response causes no second shipment", async ({ shop }) => {
  const rule = await ottla.addRule({ effect: "disconnect", ...shipments, when: "after", times: 1 });

  await shop.order("order-4", "Berlin");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-4 = parcel-1"]);
  expect(await rule.hits()).toBe(1);
});

test("a shipment is published once there are enough replicas", async ({ shop }) => {
  const rule = await ottla.addRule({ effect: "error", ...shipments, error: "NOT_ENOUGH_REPLICAS" });

  await shop.order("order-5", "Merano");
  await rule.waitForHits(1);
  await rule.remove();

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-5 = parcel-1"]);
});
