import { randomBytes } from "node:crypto";
import {
  applyChange,
  clientOf,
  expect,
  expectAccessibleInBothThemes,
  follow,
  problemOf,
  rowOf,
  test,
} from "../harness/console";
import { startNode } from "../harness/node";
import { narration } from "../harness/scene";
import { test as testAlone } from "../harness/test";

// Shorten the broker session, and leave the election to the test. Tests share a cluster only if their flags match, so
// this test also gets its own cluster.
test.use({
  clusterFlags:
    "--set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500 --set ottla.leader.return.delay.ms=-1",
});

test("the pages show what a killed broker affects and what is unknown, until it restarts", async ({
  page,
  cluster,
}) => {
  const admin = clientOf(cluster).admin();
  await admin.createTopics({
    topics: [
      { topic: "fragile", replicaAssignment: [{ partition: 0, replicas: [2] }] },
      { topic: "unaffected", replicaAssignment: [{ partition: 0, replicas: [1, 3] }] },
      { topic: "moving", replicaAssignment: [{ partition: 0, replicas: [1] }] },
    ],
    waitForLeaders: false,
  });
  await admin.disconnect();
  await page.goto("./");
  await expect(page.getByText("Healthy", { exact: true })).toBeVisible();

  // The throttle keeps this move in progress until it is cancelled.
  await cluster.ottla(
    ["produce", "moving"],
    randomBytes(4_000_000)
      .toString("base64")
      .replace(/.{1000}/g, "$&\n"),
  );
  await cluster.ottla("partition move moving -p 0 --to 1,2 --throttle 1KiB --no-wait --yes".split(" "));
  await page.goto("topics/moving/partitions");
  await expect(rowOf(page, "Reassigning")).toContainText("+2");
  await follow(page, "Overview");

  cluster.writeLine("kill 2");
  const problems = page.getByRole("region", { name: "Problems" });
  await expect(problems).toHaveText(/^Broker 2 is down\..*There is no leader for fragile-0\./);
  await expect(page.getByRole("region", { name: "Impact" })).toHaveText("Applications cannot read or write fragile-0.");
  await expect(problems.locator('a[href="explore/run/broker-crash"]').first()).toBeVisible();
  await expect(rowOf(page, "fragile", "Affected partitions")).toContainText("Offline");
  await expect(rowOf(page, /orders.*Under-replicated/, "Affected partitions")).toHaveCount(3);
  await expectAccessibleInBothThemes(page);

  await follow(page, "Open the brokers");
  await follow(page, "Broker 2");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Broker 2");
  await expect(problems).toHaveText(/^Broker 2 is down\..*Start broker 2/);
  await follow(page, "Overview");
  await follow(page, "Affected topics");
  await expect(rowOf(page, "orders")).toContainText("3 under-replicated");
  await expect(rowOf(page, "unaffected")).toBeHidden();
  await page.goto("topics/fragile/partitions");
  await expect(rowOf(page, "Offline")).toContainText("—");
  await expect(page.getByText("1 partition has no leader")).toBeVisible();

  await follow(page, "Brokers");
  await expect(rowOf(page, "Broker 2", "Brokers")).toContainText("Down");
  await expect(rowOf(page, "Active controller", "Quorum")).toContainText(/Node [13]/);
  await expect(rowOf(page, "moving", "Reassignments")).toContainText("1, 2");
  await expect(page.getByText("A reassignment is waiting for broker 2")).toBeVisible();

  await cluster.ottla(["partition", "cancel", "--yes"]);
  cluster.writeLine("start 2");
  await follow(page, "Overview");
  await expect(page.getByText("Healthy", { exact: true })).toBeVisible();
  await expect(page.getByRole("table", { name: "Affected partitions" })).toBeHidden();
  await expect(problems).toContainText("The preferred replica does not lead");
  await problems.getByRole("button", { name: "Elect leaders" }).click();
  await applyChange(page, "Elect");
  await expect(page.getByText("The preferred replica does not lead")).toBeHidden();
});

testAlone(
  "with two of three nodes dead, the pages say what fails and show no stale leader as a fact",
  async ({ page }) => {
    const cluster = await startNode("--nodes=3");
    try {
      await cluster.ottla("topic create orders --partitions 3 --replication-factor 3".split(" "));
      await page.goto(cluster.url);
      await expect(page.getByText("Healthy", { exact: true })).toBeVisible();

      cluster.writeLine("kill 3");
      await expect(problemOf(page, "Broker 3 is down.")).toContainText("would stop the writes to orders");
      cluster.writeLine("kill 2");
      await expect(page.getByRole("region", { name: "Impact" })).toHaveText(
        /^Applications cannot read or write .*orders.*, and cannot write to .*orders.*\./,
      );
      await expect(page.getByRole("main")).not.toContainText("would");
      await expect(rowOf(page, /orders.*Offline/, "Affected partitions").first()).toBeVisible();
      await expect(page.getByRole("columnheader", { name: "Last known leader" })).toBeVisible();

      await page.goto(`${cluster.url}topics/orders/partitions`);
      await expect(page.getByText("the leaders and ISRs are only the last known ones")).toBeVisible();
      await expect(page.getByRole("main")).not.toContainText(/In sync|Under-replicated/);

      await follow(page, "Topology");
      await expect(narration(page)).toContainText("Applications cannot read or write");
      await expect(page.getByText(/^last (known )?ISR$/)).toBeVisible();
      await expect(page.getByLabel(/, last leader, topic orders$/).first()).toBeVisible();
      await expect(page.getByLabel(/, (leader|follower), topic orders$/)).toHaveCount(0);

      await page.goto(`${cluster.url}events`);
      await expect(page.getByText("found no active controller").locator("..").first()).toContainText("ongoing");
    } finally {
      await cluster.stop();
    }
  },
);
