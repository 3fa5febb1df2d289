import { readFileSync } from "node:fs";
import { CHAPTERS } from "../src/pages/learn/chapters";
import { readGlossary, TERMS } from "../src/text/terms";
import { narration, open } from "./harness/scene";
import { expect, test } from "./harness/test";

const GLOSSARY = readGlossary(readFileSync("../docs/reference/glossary.md", "utf8"));

/** Common terms from introductions to Kafka, in their usual spelling. */
const EXPECTED = `
  event, message, record, append-only log, producer, producer.send(), broker, cluster, consumer, topic, partition,
  offset, segment, retention, replay, backfill, compacted topic, partition key, murmur2, serializer, partitioner,
  sticky, round-robin, hot partition, accumulator, batch, linger.ms, batch.size, sender, produce request, acks=0, acks=1,
  acks=all, fire-and-forget, idempotent producer, replica, replication factor, RF, leader, follower, fetch, ISR,
  in-sync replicas, replica.lag.time.max.ms, min.insync.replicas, durability, fault tolerance, log end offset, LEO,
  high watermark, closest replica, controller, KRaft, metadata, leader election, unclean.leader.election.enable, offline,
  consumer group, group.id, group coordinator, assignment strategy, range, idle, parallelism, queue, pub/sub, heartbeat,
  session timeout, rebalance, eager, rebalancing storm, current position, committed offset, consumer lag, lag monitor,
  offset store, __consumer_offsets, auto-commit, enable.auto.commit, commitSync(), auto.offset.reset, earliest, latest,
  at-least-once, redelivery, idempotent consumer, transactional, exactly-once, transaction coordinator, last stable offset,
  read_committed, Schema Registry, Avro, Protobuf, JSON Schema, poison pill, Kafka Connect, source connector,
  sink connector, stream processor, Kafka Streams, Flink, throughput, controller broker, commit record, decoupling`
  .split(",")
  .map((term) => term.trim());

test("the glossary covers the introductory terms, and each entry links to a chapter", () => {
  const text = TERMS.flatMap((term) => [term, GLOSSARY[term].meaning, ...(GLOSSARY[term].also ?? [])]);
  const all = text.join("\n").toLowerCase();
  expect(EXPECTED.filter((term) => !all.includes(term.toLowerCase()))).toEqual([]);
  const slugs: string[] = CHAPTERS.map(({ slug }) => slug);
  expect(TERMS.filter((term) => !slugs.includes(GLOSSARY[term].chapter))).toEqual([]);
});

test("the guide's definitions have no Markdown that the pages would show as it is written", () => {
  const text = (term: (typeof TERMS)[number]) => `${GLOSSARY[term].meaning} ${GLOSSARY[term].note}`;
  expect(TERMS.filter((term) => /[*[<]/.test(text(term)))).toEqual([]);
});

test("the glossary fits a short window, and finds a term by a synonym", async ({ page }) => {
  await page.setViewportSize({ width: 1366, height: 650 });
  await open(page, "explore/sandbox?t=1");
  await page.getByRole("button", { name: "Glossary" }).click();
  await expect(page.getByRole("menuitemradio")).toHaveCount(TERMS.length);
  await expect(page.getByRole("dialog", { name: "Glossary" })).toBeInViewport({ ratio: 1 });
  await page.keyboard.type("dlq");
  await expect(page.getByRole("menuitemradio")).toHaveCount(1);
  await page.keyboard.press("Enter");
  await expect(narration(page)).toContainText(GLOSSARY["Dead letter topic"].meaning);
});
