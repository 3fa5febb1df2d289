import { Kafka, logLevel } from "kafkajs";
import { Cluster } from "ottla";
import { test as base, inject, vi } from "vitest";

import { startShipping } from "../src/shipping";
import { Shop } from "./shop";

export const ottla = await Cluster.attach(inject("faultUrl"));

/** Replaces the carrier's API. The stub does not affect the calls to Ottla. */
export const carrier = vi.fn<typeof fetch>(async () => new Response("parcel-1"));
vi.stubGlobal("fetch", carrier);

export const test = base.extend<{ shop: Shop; reset: void }>({
  // Both services keep their producers and consumers open for all tests.
  shop: [
    async ({}, use) => {
      const kafka = new Kafka({ brokers: ottla.bootstrapServers.split(","), logLevel: logLevel.NOTHING });
      const stopShipping = await startShipping(kafka, "http://localhost/carrier");
      const shop = new Shop(ottla, kafka);
      await shop.start();
      await use(shop);
      await shop.stop();
      await stopShipping();
    },
    { scope: "worker" },
  ],
  reset: [
    async ({ shop }, use) => {
      await ottla.reset();
      carrier.mockReset();
      await use();
      // A reset cannot remove the records that a consumer has already fetched.
      await ottla.removeRules();
      await shop.takeOutcomes();
    },
    { auto: true },
  ],
});
