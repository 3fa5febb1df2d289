import type { Page } from "@playwright/test";
import kafkajs, { type Admin } from "kafkajs";
import { scenarios } from "../site/engine";
import type { Live } from "../src/contract";
import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { type Node, startNode } from "./harness/node";
import { choose, open, waitForIdle, narration, entity } from "./harness/scene";
import { expect, test } from "./harness/test";

test("a new node shows the landing page, which opens the configured sandbox", async ({ page }) => {
  await open(page, "topology");
  await expect(page.getByText("The cluster is healthy. It has 1 broker and no topics yet.")).toBeVisible();
  await expect(page.getByRole("link", { name: "Topology" })).toHaveAttribute("aria-current", "page");
  for (const name of ["Metrics", "Health", "Readiness"]) {
    await expect(await page.request.get((await page.getByRole("link", { name }).getAttribute("href")) ?? "")).toBeOK();
  }
  await expect(page.getByRole("link", { name: "Start with the guide" })).toBeInViewport();
  await expect(page.locator('main a[href^="explore/run/"]')).toHaveCount(scenarios().length);
  await expectAccessible(page);
  await page.setViewportSize({ width: 320, height: 700 });
  await expectCleanLayout(page);
  await choose(page, "Brokers: 3", "2");
  await page.getByRole("button", { name: "Open the sandbox" }).click();
  await expect(entity(page, /^P0 on Broker/)).toHaveCount(2);
});

test("a hidden page stops polling", async ({ page }) => {
  // A headless browser never hides a page, so fake the visibility change.
  const setHidden = (value: boolean) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  };
  let polls = 0;
  page.on("request", (request) => request.url().endsWith("api/v1/state") && polls++);
  await page.clock.install();
  await page.addInitScript(setHidden, true);
  await open(page, "topology");
  await page.clock.runFor(10_000);
  expect(polls).toBe(1);
  await page.evaluate(setHidden, false);
  await expect.poll(() => polls).toBeGreaterThan(1);
});

test.describe.serial("three nodes with a real client", () => {
  let cluster: Node;
  let kafka: kafkajs.Kafka;
  let admin: Admin;
  const clients: { disconnect(): Promise<void> }[] = [];
  const leave = () => Promise.all(clients.splice(0).map((client) => client.disconnect()));

  test.beforeAll(async () => {
    cluster = await startNode("--nodes", "3");
    const live = (await (await fetch(`${cluster.url}api/v1/state`)).json()) as Live;
    kafka = new kafkajs.Kafka({
      brokers: live.cluster.bootstrap.split(","),
      logLevel: kafkajs.logLevel.NOTHING,
      connectionTimeout: 30_000,
      retry: { initialRetryTime: 50, retries: 10 },
    });
    admin = kafka.admin();
    clients.push(admin);
  });
  test.afterAll(() => leave().finally(() => cluster.stop()));
  test.beforeEach(({ page }) => open(page, `${cluster.url}topology`));

  /**
   * Produces 12 records to the topic `orders`. The group `billing` commits all of them, and `analytics` commits five.
   * Each partition has a different leader than it would get by default in a simulation.
   */
  async function fill() {
    const replicaAssignment = [
      [3, 1, 2],
      [1, 2, 3],
      [2, 3, 1],
    ].map((replicas, partition) => ({ partition, replicas }));
    await admin.connect();
    await admin.createTopics({
      topics: [{ topic: "orders", replicaAssignment }],
      waitForLeaders: false,
      timeout: 60_000,
    });
    const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner, idempotent: true });
    clients.push(producer);
    await producer.connect();
    await producer.send({
      topic: "orders",
      messages: Array.from({ length: 12 }, (_, index) => ({ partition: index % 3, value: "tea" })),
    });
    await Promise.all([join("billing", [4, 4, 4]), join("analytics", [4, 1, 0])]);
  }

  async function join(groupId: string, committed: number[]) {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 300 });
    clients.push(consumer);
    await consumer.subscribe({ topic: "orders" });
    await consumer.run({ autoCommit: false, eachMessage: async () => {} });
    await consumer.commitOffsets(
      committed.map((offset, partition) => ({ topic: "orders", partition, offset: String(offset) })),
    );
  }

  test("creating a topic shows the cluster with health, brokers and lag, and entities can be selected", async ({
    page,
  }) => {
    await expect(page.getByText("It has 3 brokers and no topics yet.")).toBeVisible();
    await fill();
    await expect(narration(page)).toHaveText("The cluster is healthy. Only analytics has lag: 7 records on orders.");
    await expect(entity(page, /^Broker \d, running/)).toHaveCount(3);
    await expect(entity(page, "P0 on Broker 3, leader")).toBeVisible();
    await expectCleanLayout(page);
    await expectAccessible(page);

    const selected = page.getByRole("region", { name: "Selection" });
    await entity(page, "Broker 2, running").click();
    await expect(selected.getByRole("heading")).toHaveText("Broker 2");
    await expect(
      selected.getByRole("button"),
      "Close must be the only button, because the live page is read-only",
    ).toHaveCount(1);
    await selected.getByRole("button", { name: "Close" }).press("Escape");
    await expect(selected).toBeHidden();
    await expect(entity(page, "Broker 2, running")).toBeFocused();
  });

  test("the simulated copy has the same brokers, topics, leaders and groups", async ({ page }) => {
    const live = await shapeOn(page);
    expect(live).toEqual(
      expect.arrayContaining([
        "Topic orders, 3 partitions, replication factor 3",
        "P0 on Broker 3, leader",
        "Group billing",
      ]),
    );
    await page.getByRole("button", { name: "Simulate a copy" }).click();
    await page.waitForURL(/explore\/sandbox/);
    await waitForIdle(page);
    expect(await shapeOn(page)).toEqual(live);
  });

  test("a large topic is paginated, and the simulated copy reports what it omits", async ({ page }) => {
    await admin.createTopics({
      topics: [{ topic: "views", numPartitions: 14, replicationFactor: 3 }],
      waitForLeaders: false,
      timeout: 60_000,
    });
    await leave();
    await choose(page, /^Topics/, "views from P12");
    await expect(entity(page, /^P13 of views/)).toBeVisible();
    await page.getByRole("button", { name: "Simulate a copy" }).click();
    await expect(page.getByRole("alert")).toContainText("It has 12 of the 14 partitions of views.");
    await page.getByRole("link", { name: "Open it anyway" }).click();
    await expect(entity(page, "Topic views, 12 partitions")).toBeVisible();
  });

  test("a killed broker and its partitions are reported until it restarts", async ({ page }) => {
    await page.setViewportSize({ width: 390, height: 844 });
    const problem = page.getByRole("region", { name: "Problems" });
    cluster.writeLine("kill 2");
    await expect(narration(page)).toHaveText("The cluster is degraded. Broker 2 is down.");
    await expect(entity(page, /^Broker 2, (stopped|fenced)/)).toBeVisible();
    await expect(problem.getByRole("row", { name: "out of sync" })).toContainText(/67 partitions of .*orders/);
    await expectCleanLayout(page);
    cluster.writeLine("start 2");
    await expect(narration(page)).toContainText("The cluster is healthy.");
    await expect(problem).toBeHidden();
  });

  test("while the node is unreachable, the last state is shown with its age", async ({ page }) => {
    await expect(entity(page, /^Broker \d/)).toHaveCount(3);
    const colour = await narration(page).evaluate((heading) => getComputedStyle(heading).color);
    cluster.signal("SIGSTOP");
    await expect(page.getByRole("alert")).toContainText("Connection lost.");
    await expect(page.getByText(/^updated [\d.]+ s ago$/)).toBeVisible();
    await expect(narration(page)).not.toHaveCSS("color", colour);
    await expect(entity(page, /^Broker \d/)).toHaveCount(3);
    cluster.signal("SIGCONT");
    await expect(page.getByRole("alert")).toBeHidden();
  });
});

/** Returns the accessible names of brokers, topics, replicas and groups, without the parts that depend on records. */
async function shapeOn(page: Page) {
  await expect(entity(page, /^Broker 1/)).toBeVisible();
  const names = await entity(page, /./).evaluateAll((entities) => entities.map((each) => each.ariaLabel ?? ""));
  return names.flatMap((name) => /^(Broker \d|Topic .*|P\d on Broker \d, \w+|Group \w+)/.exec(name)?.[0] ?? []).sort();
}
