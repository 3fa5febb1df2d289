// A producer that is not idempotent writes an invoice twice when the response is lost.

import assert from "node:assert/strict";
import { after, beforeEach, test } from "node:test";

import { Kafka, logLevel } from "kafkajs";
import { Cluster } from "ottla";

const ottla = await Cluster.start({ init: new URL("ottla.json", import.meta.url) });
beforeEach(() => ottla.reset());
after(() => ottla.stop());

const kafka = new Kafka({ brokers: ottla.bootstrapServers.split(","), logLevel: logLevel.NOTHING });

for (const { name, config, count } of [
  { name: "bug", config: {}, count: 2 },
  { name: "fix", config: { idempotent: true, maxInFlightRequests: 1 }, count: 1 },
]) {
  test(`the response to an invoice is lost (${name})`, async (t) => {
    const rule = await ottla.addRule({ effect: "disconnect", api: "Produce", when: "after", times: 1 });

    const producer = kafka.producer(config);
    t.after(() => producer.disconnect());
    await producer.connect();
    await producer.send({ topic: "invoices", messages: [{ value: "invoice-1" }] });

    assert.equal(await rule.hits(), 1);
    assert.equal(await countRecords("invoices"), count);
  });
}

/** @param {string} topic */
async function countRecords(topic) {
  const admin = kafka.admin();
  await admin.connect();
  const [partition] = await admin.fetchTopicOffsets(topic).finally(() => admin.disconnect());
  // A reset deletes the records, but offsets keep rising.
  return Number(partition.high) - Number(partition.low);
}
