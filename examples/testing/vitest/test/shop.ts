import type { Consumer, Kafka, Producer } from "kafkajs";
import type { Cluster } from "ottla";

/** Stands in for the service that places orders and reads their outcomes. */
export class Shop {
  readonly #ottla: Cluster;
  readonly #producer: Producer;
  readonly #consumer: Consumer;
  readonly #received: string[] = [];

  constructor(ottla: Cluster, kafka: Kafka) {
    this.#ottla = ottla;
    this.#producer = kafka.producer();
    this.#consumer = kafka.consumer({ groupId: "shop", maxWaitTimeInMs: 100 });
  }

  async start(): Promise<void> {
    await this.#producer.connect();
    await this.#consumer.connect();
    await this.#consumer.subscribe({ topics: ["shipments", "rejected-orders"], fromBeginning: true });
    await this.#consumer.run({
      eachMessage: async ({ topic, message }) => {
        this.#received.push(`${topic}: ${message.key} = ${message.value}`);
      },
    });
  }

  async stop(): Promise<void> {
    await this.#consumer.disconnect();
    await this.#producer.disconnect();
  }

  async order(id: string, address: string): Promise<void> {
    await this.#producer.send({ topic: "orders", messages: [{ key: id, value: address }] });
  }

  /** Waits until every order is processed, and returns the outcomes since the last call. */
  async takeOutcomes(): Promise<string[]> {
    await this.#ottla.waitUntilCaughtUp({ group: "shipping" });
    await this.#ottla.waitUntilCaughtUp({ group: "shop" });
    return this.#received.splice(0);
  }
}
