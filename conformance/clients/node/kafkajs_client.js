// The kafkajs agent, with all compression codecs registered.
'use strict';
const fs = require('node:fs');
const readline = require('node:readline');
const zlib = require('node:zlib');
const { Kafka, CompressionTypes, CompressionCodecs, logLevel } = require('kafkajs');
const Batch = require('kafkajs/src/consumer/batch');
const snappy = require('snappyjs');
const lz4 = require('lz4-napi');

const bootstrap = process.argv[2];
const types = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 };
const XERIAL = Buffer.from([130, 83, 78, 65, 80, 80, 89, 0]);

// The Java client uses xerial framing for snappy. Other clients write one raw block.
function unsnappy(data) {
  if (!data.subarray(0, 8).equals(XERIAL)) return Buffer.from(snappy.uncompress(data));
  const parts = [];
  for (let at = 16; at < data.length;) {
    const size = data.readInt32BE(at);
    parts.push(Buffer.from(snappy.uncompress(data.subarray(at + 4, at + 4 + size))));
    at += 4 + size;
  }
  return Buffer.concat(parts);
}

CompressionCodecs[CompressionTypes.Snappy] = () => ({
  compress: async (encoder) => Buffer.from(snappy.compress(encoder.buffer)),
  decompress: async (data) => unsnappy(data),
});
CompressionCodecs[CompressionTypes.LZ4] = () => ({
  compress: async (encoder) => lz4.compressFrame(encoder.buffer),
  decompress: async (data) => lz4.decompressFrame(data),
});
CompressionCodecs[CompressionTypes.ZSTD] = () => ({
  compress: async (encoder) => zlib.zstdCompressSync(encoder.buffer),
  decompress: async (data) => zlib.zstdDecompressSync(data),
});

// See harness/security/logins.py.
const security = JSON.parse(process.env.CLIENT_SECURITY ?? '{}');
const readFile = (path) => path && fs.readFileSync(path);
const ssl = security.ca && { ca: readFile(security.ca), cert: readFile(security.cert), key: readFile(security.key) };
const sasl = security.mechanism && {
  mechanism: security.mechanism.toLowerCase(),
  username: security.user,
  password: security.password,
  oauthBearerProvider: requestToken,
};

async function requestToken() {
  const response = await fetch(security.token_url, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${security.user}:${security.password}`)}` },
    body: new URLSearchParams({ grant_type: 'client_credentials' }),
  });
  if (!response.ok) throw new Error(`the token endpoint responded with status ${response.status}`);
  return { value: (await response.json()).access_token };
}

const connection = (clientId) =>
  new Kafka({
    brokers: [bootstrap],
    clientId,
    ssl,
    sasl,
    // Lower the threshold, because its default exceeds the session lifetime in the re-authentication cases.
    reauthenticationThreshold: 1000,
    logLevel: logLevel.NOTHING,
    requestTimeout: 30000,
    retry: { initialRetryTime: 50, maxRetryTime: 500, retries: 20 },
  });
const kafka = connection('conformance');
const bytes = (text) => (text === null ? null : Buffer.from(text, 'base64'));
const text = (data) => (data === null || data === undefined ? null : Buffer.from(data).toString('base64'));
const producers = new Map();
// The current transaction of each transactional producer, by the producer's name.
const transactions = new Map();
let admin = null;

async function producer(idempotent) {
  if (!producers.has(idempotent)) {
    const client = kafka.producer({ idempotent, maxInFlightRequests: 1, allowAutoTopicCreation: true });
    await client.connect();
    producers.set(idempotent, client);
  }
  return producers.get(idempotent);
}

// kafkajs represents a repeated header key as an array of values.
function headersOf(pairs) {
  const headers = {};
  for (const [name, data] of pairs) {
    if (name in headers) headers[name] = [].concat(headers[name], [bytes(data)]);
    else headers[name] = bytes(data);
  }
  return headers;
}

function pairsOf(headers) {
  return Object.entries(headers || {}).flatMap(([name, data]) =>
    Array.isArray(data) ? data.map((item) => [name, text(item)]) : [[name, text(data)]],
  );
}

async function produce(request) {
  const client = request.producer ? transactions.get(request.producer) : await producer(request.idempotent);
  const acks = request.acks === 'all' ? -1 : Number(request.acks);
  const messages = request.records.map(([partition, key, value, headers, timestamp]) => ({
    partition,
    key: bytes(key),
    value: bytes(value),
    headers: headersOf(headers),
    ...(timestamp === null ? {} : { timestamp: String(timestamp) }),
  }));
  const result = await client.send({ topic: request.topic, acks, compression: types[request.codec], messages });
  if (acks === 0) return { offsets: [] };
  const next = Object.fromEntries(result.map((item) => [item.partition, Number(item.baseOffset)]));
  return { offsets: messages.map((m) => next[m.partition]++) };
}

// kafkajs can only consume in a group. These cases do not test groups, so fetch through its internal cluster API.
async function consume(request) {
  const at = { earliest: -2, latest: -1 };
  const { cluster, rows } = { cluster: await connectCluster(), rows: [] };
  // KafkaJS never forgets a topic, and this cluster's metadata would fail after a case has deleted one.
  cluster.targetTopics.clear();
  await cluster.addTargetTopic(request.topic);
  const deadline = Date.now() + request.timeout_ms;
  const next = new Map();
  for (const partition of request.partitions) {
    if (request.from in at) {
      const [result] = await cluster.fetchTopicsOffset([
        { topic: request.topic, partitions: [{ partition }], fromTimestamp: at[request.from] },
      ]);
      next.set(partition, Number(result.partitions[0].offset));
    } else next.set(partition, request.from);
  }
  const leaders = cluster.findLeaderForPartitions(request.topic, request.partitions);
  while (rows.length < request.count && Date.now() < deadline) {
    for (const [leader, partitions] of Object.entries(leaders)) {
      const broker = await cluster.findBroker({ nodeId: leader });
      const response = await broker.fetch({
        maxWaitTime: 100,
        minBytes: 1,
        maxBytes: 64 << 20,
        isolationLevel: request.isolation === 'read_uncommitted' ? 0 : 1,
        topics: [
          {
            topic: request.topic,
            partitions: partitions.map((partition) => ({
              partition,
              fetchOffset: String(next.get(partition)),
              maxBytes: 16 << 20,
            })),
          },
        ],
      });
      for (const { partitions: parts } of response.responses) {
        for (const part of parts) {
          const { partition } = part;
          // kafkajs's `Batch` class removes markers, aborted records and records below the fetch offset.
          const batch = new Batch(request.topic, String(next.get(partition)), part);
          for (const m of batch.messages.slice(0, request.count - rows.length)) {
            rows.push([
              partition,
              Number(m.offset),
              Number(m.timestamp),
              text(m.key),
              text(m.value),
              pairsOf(m.headers),
            ]);
          }
          if (!batch.isEmptyIncludingFiltered()) next.set(partition, Number(batch.lastOffset()) + 1);
        }
      }
    }
  }
  return { records: rows };
}

let directCluster = null;
async function connectCluster() {
  if (!directCluster) {
    const createCluster = require('kafkajs/src/cluster');
    const socketFactory = require('kafkajs/src/network/socketFactory')();
    const silent = { info() {}, warn() {}, error() {}, debug() {}, namespace: () => silent };
    directCluster = new createCluster({
      logger: silent,
      socketFactory,
      brokers: [bootstrap],
      clientId: 'conformance',
      connectionTimeout: 3000,
      authenticationTimeout: 3000,
      requestTimeout: 30000,
      metadataMaxAge: 300000,
      retry: { retries: 5 },
      allowAutoTopicCreation: false,
      maxInFlightRequests: null,
      offsets: new Map(),
      reauthenticationThreshold: 10000,
      ssl,
      sasl,
      isolationLevel: 1,
      instrumentationEmitter: null,
    });
    await directCluster.connect();
  }
  return directCluster;
}

async function connectAdmin() {
  if (!admin) {
    admin = kafka.admin();
    await admin.connect();
  }
}

async function offsets(request) {
  await connectAdmin();
  const isRequested = (item) => item.partition === request.partition;
  if (request.at === 'earliest' || request.at === 'latest') {
    const result = (await admin.fetchTopicOffsets(request.topic)).find(isRequested);
    return { offset: Number(request.at === 'earliest' ? result.low : result.high) };
  }
  return {
    offset: Number((await admin.fetchTopicOffsetsByTimestamp(request.topic, request.at)).find(isRequested).offset),
  };
}

const transactionOperations = {
  // kafkajs sends InitProducerId only when the first transaction begins, so begin one and abort it. Aborting an empty
  // transaction sends no request.
  init_transactions: async (r) => {
    const client = kafka.producer({ transactionalId: r.transactional_id, idempotent: true, maxInFlightRequests: 1 });
    producers.set(r.producer, client);
    await client.connect();
    await (await client.transaction()).abort();
  },
  begin_transaction: async (r) => {
    transactions.set(r.producer, await producers.get(r.producer).transaction());
  },
  send_offsets: (r) =>
    transactions.get(r.producer).sendOffsets({
      consumerGroupId: r.group,
      topics: [{ topic: r.topic, partitions: [{ partition: 0, offset: String(r.offset) }] }],
    }),
  commit_transaction: (r) => transactions.get(r.producer).commit(),
  abort_transaction: (r) => transactions.get(r.producer).abort(),
};

const TOPIC = 2; // config resource type
const adminOperations = {
  create_topic: (r) => admin.createTopics({ topics: [{ topic: r.topic, numPartitions: r.count }] }),
  list_topics: () => admin.listTopics(),
  count_partitions: async (r) => (await admin.fetchTopicMetadata({ topics: [r.topic] })).topics[0].partitions.length,
  add_partitions: (r) => admin.createPartitions({ topicPartitions: [{ topic: r.topic, count: r.count }] }),
  set_config: (r) =>
    admin.alterConfigs({
      resources: [{ type: TOPIC, name: r.topic, configEntries: [{ name: r.key, value: r.value }] }],
    }),
  get_config: async (r) => {
    const result = await admin.describeConfigs({ resources: [{ type: TOPIC, name: r.topic, configNames: [r.key] }] });
    return result.resources[0].configEntries[0].configValue;
  },
  list_nodes: async () => (await admin.describeCluster()).brokers.map((item) => item.nodeId),
  list_groups: async () => (await admin.listGroups()).groups.map((item) => item.groupId),
  delete_group: (r) => admin.deleteGroups([r.group]),
  delete_topic: (r) => admin.deleteTopics({ topics: [r.topic] }),
};

// Group members by name. Each entry holds the consumer, and its events and records since the last view.
const members = new Map();

async function join(request) {
  const consumer = connection(request.member).consumer({
    groupId: request.group,
    sessionTimeout: request.session_timeout_ms,
    heartbeatInterval: request.heartbeat_interval_ms,
    maxWaitTimeInMs: 100,
  });
  const member = { consumer, next: new Map(), owned: null, events: [], records: [], error: null };
  members.set(request.member, member);
  consumer.on(consumer.events.REBALANCING, () => member.events.push(['revoked', member.owned || []]));
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    member.owned = Object.entries(payload.memberAssignment)
      .flatMap(([topic, partitions]) => partitions.map((item) => `${topic}-${item}`))
      .sort();
    member.events.push(['assigned', member.owned]);
  });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    member.error = payload.error.type || payload.error.name;
  });
  await consumer.connect();
  await consumer.subscribe({ topics: request.topics, fromBeginning: request.reset === 'earliest' });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ topic, partition, message }) => {
      member.next.set(`${topic}-${partition}`, { topic, partition, offset: String(Number(message.offset) + 1) });
      member.records.push([topic, partition, Number(message.offset), message.value.toString()]);
    },
  });
  return null;
}

function view(request) {
  const { owned, events, records, error } = members.get(request.member);
  Object.assign(members.get(request.member), { events: [], records: [] });
  return { owned, events, records, error };
}

async function commit(request) {
  const member = members.get(request.member);
  await member.consumer.commitOffsets([...member.next.values()]);
  return null;
}

async function leave(request) {
  await members.get(request.member).consumer.disconnect();
  return view(request);
}

const operations = { produce, consume, offsets, join, view, commit, leave, ...transactionOperations };
for (const [name, action] of Object.entries(adminOperations)) {
  operations[name] = async (request) => {
    await connectAdmin();
    return action(request);
  };
}
async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    let response;
    try {
      response = { ok: (await operations[request.op](request)) ?? null };
    } catch (error) {
      response = { error: error.type || (error.cause && error.cause.type) || error.name + ': ' + error.message };
    }
    process.stdout.write(JSON.stringify(response) + '\n');
  }
  process.exit(0);
}
main();
