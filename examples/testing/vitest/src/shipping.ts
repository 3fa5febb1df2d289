// A shipping service. It books a parcel with a carrier for each order, and publishes the tracking number.

import type { Kafka } from "kafkajs";

/** Starts the service, and returns a function that stops it. */
export async function startShipping(kafka: Kafka, carrierUrl: string): Promise<() => Promise<void>> {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: "shipping", heartbeatInterval: 500, maxWaitTimeInMs: 100 });
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  await consumer.run({
    // If this throws, KafkaJS delivers the order again.
    async eachMessage({ message: { key, value } }) {
      // A second PUT for the same order books no second parcel.
      const url = `${carrierUrl}/parcels/${encodeURIComponent(String(key))}`;
      const response = await fetch(url, { method: "PUT", body: String(value) });
      if (response.ok) {
        await producer.send({ topic: "shipments", messages: [{ key, value: await response.text() }] });
      } else if (response.status === 422) {
        await producer.send({ topic: "rejected-orders", messages: [{ key, value }] });
      } else {
        throw new Error(`the carrier responded with status ${response.status}`);
      }
    },
  });
  return async () => {
    await consumer.disconnect();
    await producer.disconnect();
  };
}
