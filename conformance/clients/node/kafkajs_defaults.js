// KafkaJS, with no setting but the address. harness/defaults/load.py describes the interface.
'use strict';
const { once } = require('node:events');
const readline = require('node:readline');
const { Kafka } = require('kafkajs');

const [, role, bootstrap, topic] = process.argv.slice(2);
const kafka = new Kafka({ brokers: bootstrap.split(',') });
const report = (line) => process.stdout.write(`${line}\n`);
// KafkaJS logs to the console, whose output would mix with the reports.
globalThis.console = new console.Console(process.stderr);

async function produce() {
  const producer = kafka.producer();
  await producer.connect();

  const deliveries = [];
  for await (const value of readline.createInterface({ input: process.stdin })) {
    const delivery = producer.send({ topic, messages: [{ key: value, value }] });
    deliveries.push(delivery.then(() => report(value), console.error));
  }

  await Promise.all(deliveries);
  await producer.disconnect();
}

async function consume() {
  const stopping = once(process, 'SIGTERM');
  const consumer = kafka.consumer({ groupId: topic });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachMessage: async ({ partition, message }) => report(`${partition} ${message.value}`) });

  await stopping;
  await consumer.disconnect();
}

({ produce, consume })[role]();
