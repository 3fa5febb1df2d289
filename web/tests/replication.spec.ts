import { expectCleanLayout, expectPresentable, findViewportProblems } from "./harness/layout";
import {
  advance,
  choose,
  click,
  expectReadouts,
  open,
  press,
  readout,
  stepUntil,
  narration,
  entity,
} from "./harness/scene";
import { expect, test } from "./harness/test";

test.beforeEach(({ page }) => open(page, "explore/replication?t=5"));

test("with acks=1, a leader crash loses acknowledged records", async ({ page }) => {
  await choose(page, "acks", "the leader only");
  await choose(page, "Break something", "Crash the leader before replication");
  await expect(narration(page)).toContainText("Broker 1 was isolated, appended three records, and crashed.");
  await expect(entity(page, "on Broker 1")).toContainText("not replicated");
  await stepUntil(page, "Three acknowledged records are lost");
  await expectReadouts(page, { "ledger-lost-acked": "3" });
  await expect(entity(page, "on Broker 1")).toContainText("acknowledged, then lost");
  await choose(page, "Read limit", "the LEO (what if)");
  await expect(narration(page)).toContainText("would have read three records that the new leader lacked.");
  await expectReadouts(page, { phantoms: "3" });
  await expectPresentable(page);
});

test("with acks=all, failover loses nothing, and writes below min.insync.replicas are rejected", async ({ page }) => {
  await expect(entity(page, "KRaft controller")).toContainText("receives heartbeats");
  await expect(page.getByRole("row", { name: "Broker 2 in sync next" })).toBeVisible();
  await choose(page, "Break something", "Crash the leader before replication");
  await stepUntil(page, "elected Broker 2 as the leader");
  await click(page, "Restart Broker 1");
  await stepUntil(page, /Broker 1 .*truncate/);
  await expect(entity(page, "on Broker 1")).toContainText("truncated 3 records");
  await advance(page, 10);
  await expectReadouts(page, { "ledger-lost-acked": "0", isr: "1, 2, 3", epoch: "1" });

  await choose(page, "Break something", "Crash all followers");
  await advance(page, 30);
  await expect(narration(page)).toContainText("The ISR has 1 replica, but min.insync.replicas is 2.");
  await expect(entity(page, "Producer Orders")).toContainText("NOT_ENOUGH_REPLICAS");
  await expectReadouts(page, { "ledger-rejected": /^[1-9]/, "ledger-lost-acked": "0", isr: "2", elr: /[13]/ });
  await choose(page, "min.insync.replicas", "1");
  await expect(narration(page)).toContainText("Only Broker 2 is in the ISR");
});

test("a stalled follower holds back the high watermark until it leaves the ISR", async ({ page }) => {
  const read = (id: string) => readout(page, id);
  await choose(page, "Break something", "Isolate a follower");
  await advance(page, 4);
  await expect(narration(page)).toContainText("The high watermark waits for Broker 3");
  await expect(entity(page, "on Broker 1").locator('[fill="url(#hatch)"]').first()).toBeVisible();
  const held = await read("hw");
  expect(await read("leo-1")).toBeGreaterThan(held);
  expect(await read("position")).toBe(held);

  await press(page, "t");
  await expect(page.getByRole("row", { name: `High watermark ${held}` })).toBeVisible();
  await press(page, "t");

  await stepUntil(page, "It lagged for more than 10 s");
  await expect(entity(page, "on Broker 3")).toContainText("not in the ISR");
  await advance(page, 1);
  await expectReadouts(page, { isr: "1, 2" });
  expect(await read("position")).toBeGreaterThan(held);

  await click(page, "Recover Broker 3");
  await stepUntil(page, "Broker 3 has rejoined the ISR");
  await expect(entity(page, "on Broker 3")).toContainText("rejoined the ISR");
  await expectReadouts(page, { isr: "1, 2, 3" });
});

test("a record is not drawn as replicating to an unreachable follower", async ({ page }) => {
  await open(page, "explore/run/zombie-leader?act=stores");
  await expect(page.locator(".drawing")).toContainText("network partition");
  await expect(page.getByTestId(/^replicating-to/)).toHaveCount(0);
  await open(page, "explore/run/idempotent-retry?act=unheard");
  await expect(page.getByTestId(/^replicating-to/)).toHaveCount(2);
});

test("when the leader's process is killed, the narration explains how Kafka differs", async ({ page }) => {
  await choose(page, "Break something", "Kill the process of Broker 1");
  await stepUntil(page, "Ottla fenced Broker 1 when its socket closed. Kafka waits up to 9 s.");
});

test("five replicas and all controls fit in a short window", async ({ page }) => {
  await choose(page, "Replication factor", "5");
  await choose(page, "Read limit", "the LEO (what if)");
  await expect(entity(page, "on Broker 5")).toBeVisible();
  for (const size of [
    { width: 1280, height: 720 },
    { width: 1366, height: 650 },
  ]) {
    await page.setViewportSize(size);
    await expectCleanLayout(page);
    await expect.poll(() => findViewportProblems(page)).toEqual([]);
  }
});
