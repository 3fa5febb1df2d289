import { expect } from "vitest";

import { carrier, test } from "./fixtures";

test("an order is shipped", async ({ shop }) => {
  await shop.order("order-1", "Prague");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-1 = parcel-1"]);
  expect(carrier.mock.calls).toEqual([["http://localhost/carrier/parcels/order-1", { method: "PUT", body: "Prague" }]]);
});

test("an order with an unknown address is rejected", async ({ shop }) => {
  carrier.mockResolvedValueOnce(new Response(null, { status: 422 }));

  await shop.order("order-2", "Atlantis");

  expect(await shop.takeOutcomes()).toEqual(["rejected-orders: order-2 = Atlantis"]);
});

test("an order is retried while the carrier is down", async ({ shop }) => {
  carrier.mockResolvedValueOnce(new Response(null, { status: 503 }));

  await shop.order("order-3", "Vienna");

  expect(await shop.takeOutcomes()).toEqual(["shipments: order-3 = parcel-1"]);
  expect(carrier).toHaveBeenCalledTimes(2);
});
