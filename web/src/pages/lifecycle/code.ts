type NineLines = readonly [string, string, string, string, string, string, string, string, string];

/** A client code snippet for each of the nine steps of a record's lifecycle (see `steps.ts`), per language. */
export const CODE = {
  Java: {
    client: "kafka-clients",
    lines: [
      'var sent = producer.send(\n  new ProducerRecord<>(\n    "orders", key, order));',
      'props.put("value.serializer",\n  KafkaAvroSerializer.class);',
      '// murmur2 is the default\nvar key = "order-1014";',
      'props.put("linger.ms", 5);',
      'props.put(\n  "enable.idempotence", true);',
      "// known from the ack\nsent.get().offset();",
      'props.put("acks", "all");',
      "for (var record :\n    consumer.poll(timeout))\n  charge(record.value());",
      "consumer.commitSync();",
    ],
  },
  Python: {
    client: "confluent-kafka",
    lines: [
      'producer.produce("orders",\n  key=key, value=value,\n  on_delivery=done)',
      "serialize = AvroSerializer(\n  registry, schema)\nvalue = serialize(order, context)",
      '# the default is CRC32\nconf["partitioner"] = \\\n  "murmur2_random"',
      'conf["linger.ms"] = 5',
      'conf["enable.idempotence"] = True',
      "def done(error, record):\n  print(error or record.offset())",
      'conf["acks"] = "all"',
      "record = consumer.poll()\nif not record.error():\n  charge(record.value())",
      "consumer.commit(\n  asynchronous=False)",
    ],
  },
  Go: {
    client: "franz-go",
    lines: [
      'client.Produce(ctx, &kgo.Record{\n  Topic: "orders", Key: key,\n  Value: value}, done)',
      "// serde is an sr.Serde\nvalue, err := serde.Encode(order)",
      '// murmur2 is the default\nkey := []byte("order-1014")',
      "kgo.ProducerLinger(\n  5 * time.Millisecond)",
      "// idempotent unless you pass\n// kgo.DisableIdempotentWrite()",
      "func done(r *kgo.Record, e error) {\n  log.Println(r.Offset, e)\n}",
      "kgo.RequiredAcks(\n  kgo.AllISRAcks())",
      "got := client.PollFetches(ctx)\ngot.EachRecord(charge)",
      "err := client.\n  CommitUncommittedOffsets(ctx)",
    ],
  },
  Rust: {
    client: "rdkafka",
    lines: [
      'let sent = producer.send_result(\n  FutureRecord::to("orders")\n    .key(key).payload(&value));',
      "// schema_registry_converter\nlet value = encoder.encode_struct(\n  order, &subject).await?;",
      '// the default is CRC32\nconfig.set("partitioner",\n  "murmur2_random");',
      'config.set("linger.ms", "5");',
      'config.set(\n  "enable.idempotence", "true");',
      "// the ack has the offset\nlet delivery = sent\n  .map_err(|(e, _)| e)?.await?;",
      'config.set("acks", "all");',
      "let record =\n  consumer.recv().await?;\ncharge(record.payload());",
      "consumer.commit_message(\n  &record, CommitMode::Sync)?;",
    ],
  },
} satisfies Record<string, { client: string; lines: NineLines }>;

export type Language = keyof typeof CODE;
