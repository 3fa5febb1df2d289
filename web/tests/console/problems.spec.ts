// The pages display the node's list of problems, and so agree with each other.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clientOf, expect, follow, problemOf, rowOf } from "../harness/console";
import { startNode } from "../harness/node";
import { entity, narration } from "../harness/scene";
import { test } from "../harness/test";

test("Topology and the Overview show a problem that only a broker's report reveals", async ({ page }) => {
  const sentence = "The object store is read-only, so nothing is uploaded or backed up.";
  const store = mkdtempSync(join(tmpdir(), "ottla-store-"));
  const node = await startNode(`--set=ottla.remote.storage.url=${store}`);
  const setReadOnly = (value: boolean) =>
    node.ottla(["config", "set", "--cluster", `ottla.remote.storage.read.only=${value}`, "--yes"]);
  try {
    await node.ottla(["topic", "create", "orders"]);
    await page.goto(`${node.url}topology`);
    await expect(narration(page)).toContainText("The cluster is healthy.");

    // The broker stays up, and every partition keeps its leader and its ISR.
    await setReadOnly(true);
    await expect(narration(page)).toHaveText(`The cluster is degraded. ${sentence}`);
    await expect(entity(page, "Broker 1, running")).toBeVisible();
    await expect(page.getByRole("main")).not.toContainText(/healthy/i);

    await follow(page, "See the remedies");
    await expect(page.getByText("Degraded", { exact: true })).toBeVisible();
    await expect(problemOf(page, sentence)).toContainText("ottla.remote.storage.read.only=false");

    await setReadOnly(false);
    await expect(page.getByText("Healthy", { exact: true })).toBeVisible();
    await follow(page, "Topology");
    await expect(narration(page)).toContainText("The cluster is healthy.");
  } finally {
    await node.stop();
    rmSync(store, { recursive: true });
  }
});

test("a failing application is shown with its remedy, and the console is no consumer", async ({ page }) => {
  const node = await startNode();
  const producer = clientOf(node).producer();
  const send = (value: string) => producer.send({ topic: "avatars", messages: [{ value }] });
  try {
    await node.ottla("topic create avatars -p 1 -c max.message.bytes=1000".split(" "));
    await producer.connect();
    await send("thumbnail");
    await page.goto(`${node.url}topics/avatars`);
    await expect(rowOf(page, "thumbnail")).toBeVisible();

    // A report that includes this later error would also include the console's fetch.
    await expect(send("x".repeat(2000))).rejects.toMatchObject({ type: "MESSAGE_TOO_LARGE" });
    await follow(page, "Overview");
    const problem = problemOf(page, 'client "kafkajs" for topic avatars are rejected with MESSAGE_TOO_LARGE.');
    await expect(problem).toContainText("Send smaller records or batches.");
    await expect(problem.getByRole("code")).toContainText(/ottla config set max\.message\.bytes=\d+ --topic avatars/);
    await expect(page.getByText("1 application needs attention")).toBeVisible();
    await expect(page.getByText("Healthy", { exact: true })).toBeVisible();

    await page.goto(`${node.url}topics/avatars/clients`);
    await expect(rowOf(page, "MESSAGE_TOO_LARGE", "Recent errors")).toContainText("kafkajs");
    await expect(page.getByRole("main")).toContainText("No fetch seen.");
    await expect(page.getByRole("main")).not.toContainText("ottla-console");

    await follow(page, "Show in Topology");
    await expect(narration(page)).toContainText("The cluster is healthy, but 1 application needs attention.");
    await expect(entity(page, /^Producer kafkajs/)).toContainText("records rejected");
    await expect(entity(page, /without a group/)).toHaveCount(0);
  } finally {
    await producer.disconnect();
    await node.stop();
  }
});
