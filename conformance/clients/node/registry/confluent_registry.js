// The agent for @confluentinc/schemaregistry, with KafkaJS as the Kafka client. The arguments are the bootstrap address
// and the registry's URL. harness/registry/clients.py describes the requests.
'use strict';

const { randomUUID } = require('node:crypto');
const readline = require('node:readline');
const { create, createFileRegistry, createMutableRegistry, fromJson } = require('@bufbuild/protobuf');
const { FileDescriptorProtoSchema } = require('@bufbuild/protobuf/wkt');
const serdes = require('@confluentinc/schemaregistry');
const { Kafka, logLevel } = require('kafkajs');

const [bootstrap, registryUrl] = process.argv.slice(2);
// Disable logging, because KafkaJS logs to stdout, which is reserved for responses.
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
const { VALUE } = serdes.SerdeType;
const DESERIALIZERS = {
  AVRO: serdes.AvroDeserializer,
  PROTOBUF: serdes.ProtobufDeserializer,
  JSON: serdes.JsonDeserializer,
};

async function write({ topic, schema, orders }) {
  const serialize = await serializer(topic, schema);
  const messages = [];
  for (const record of orders) {
    messages.push({ value: await serialize(record) });
  }
  const producer = kafka.producer();
  await producer.connect();
  try {
    await producer.send({ topic, messages });
  } finally {
    await producer.disconnect();
  }
  return null;
}

async function read({ topic, schema, count }) {
  const deserializer = new DESERIALIZERS[schema.format](newRegistryClient(), VALUE, { validate: true });
  const records = [];
  for (const message of await consume(topic, count)) {
    records.push(await deserializer.deserialize(topic, message.value, message.headers));
  }
  return records;
}

function newRegistryClient() {
  return new serdes.SchemaRegistryClient({ baseURLs: [registryUrl] });
}

async function serializer(topic, schema) {
  const client = newRegistryClient();
  if (schema.format === 'PROTOBUF') {
    const files = createFileRegistry(fromJson(FileDescriptorProtoSchema, schema.descriptor), () => undefined);
    const config = { autoRegisterSchemas: true, registry: createMutableRegistry(files) };
    const protobuf = new serdes.ProtobufSerializer(client, VALUE, config);
    return (record) => protobuf.serialize(topic, create(files.getMessage('shop.Order'), record));
  }
  // Register the schema explicitly. With automatic registration, these serializers would infer a schema from the
  // record.
  const useSchemaId = await client.register(`${topic}-value`, { schemaType: schema.format, schema: schema.text });
  const Serializer = schema.format === 'AVRO' ? serdes.AvroSerializer : serdes.JsonSerializer;
  const instance = new Serializer(client, VALUE, { useSchemaId, validate: true });
  return (record) => instance.serialize(topic, record);
}

async function consume(topic, count) {
  // Keep the fetch wait short, because disconnecting waits for the pending fetch.
  const consumer = kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: 100 });
  await consumer.connect();
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise((resolve, reject) => {
      const messages = [];
      const eachMessage = async ({ message }) => {
        if (messages.push(message) === count) resolve(messages);
      };
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
    });
  } finally {
    await consumer.disconnect();
  }
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    let response;
    try {
      response = { ok: await { write, read }[request.op](request) };
    } catch (error) {
      console.error(error);
      response = { error: error instanceof serdes.RestError ? `status ${error.status}` : String(error) };
    }
    // Omit `$typeName`: a decoded Protobuf message has this property, but it is not one of the record's fields.
    process.stdout.write(JSON.stringify(response, (key, value) => (key === '$typeName' ? undefined : value)) + '\n');
  }
  process.exit(0);
}
main();
