import type { Spec } from "../src/contract";
import { expectCleanLayout } from "./harness/layout";
import {
  advance,
  choose,
  click,
  clock,
  fragment,
  open,
  press,
  section,
  narration,
  entity,
  stepUntil,
} from "./harness/scene";
import { expect, test } from "./harness/test";

test("the settings change partitions, replication factor, acks and consumers", async ({ page }) => {
  await open(page, "explore/sandbox?t=1");
  await choose(page, /^Partitions/, "4 partitions");
  await expect(entity(page, "P3 of orders")).toBeVisible();
  await press(page, "c");
  await expect(narration(page)).toHaveText("Above, orders has 4 partitions. Below, orders has 3 partitions.");
  await expect(section(page, "Below: without partitions=4 for orders")).not.toContainText("P3");
  await press(page, "c");
  await choose(page, /^Consumers/, "5 consumers");
  await choose(page, /^Replication factor/, "2");
  await expect(entity(page, /^P\d on Broker/)).toHaveCount(8);
  await advance(page, 10);
  await expect(entity(page, /^billing C\d, idle/)).toHaveCount(1);
  await expect(narration(page)).toContainText("one idle consumer");
  await choose(page, /^acks/, "acks=1");
  await expect(entity(page, "Producer Orders, acks=1")).toBeVisible();
  for (const [what, name] of [
    ["broker", "Broker 4"],
    ["producer", "Producer Payments"],
    ["consumer group", "Group analytics"],
    ["topic", /^Topic payments/],
  ] as const) {
    await choose(page, "Add or remove", `Add a ${what}`);
    await expect(entity(page, name)).toBeVisible();
  }
  await choose(page, "Break something", "Crash Broker 2");
  await advance(page, 1);
  await expect(entity(page, "Broker 2, crashed")).toBeVisible();
  await expectCleanLayout(page);
});

test("the settings lead to the loss of a record with acks=1", async ({ page }) => {
  await open(page, "explore/sandbox?t=1");
  await choose(page, /^acks/, "acks=1");
  await click(page, "cut Broker 1 off from them");
  await expect(page.locator(".rule")).toContainText(/in P0 as written that only Broker 1 has/);
  await click(page, "Crash Broker 1");
  await advance(page, 12);
  await expect(page.getByTestId("ledger-lost-acked")).toHaveText(/^[1-9]/);
});

test("a setting that is not in effect says why, until it is", async ({ page }) => {
  const pending = page.locator(".rule").getByRole("status");
  await open(page, "explore/sandbox?variant=payments&t=1");
  await expect(pending).toBeEmpty();
  await choose(page, /^Replication factor/, "1");
  await expect(pending).toContainText("min.insync.replicas=2 acts as 1");

  await page.getByRole("switch", { name: "Power of Broker 3" }).click();
  await choose(page, /^Replication factor/, "3");
  await expect(pending).toContainText(/has not finished.*needs Broker 3/);
  await expect(page.getByRole("button", { name: "Replication factor: 1, changing to 3" })).toBeVisible();
  await page.getByRole("switch", { name: "Power of Broker 3" }).click();
  await advance(page, 20);
  await expect(pending).toBeEmpty();

  await page.getByText("More settings").click();
  await choose(page, /^retention.ms/, "10000");
  await expect(pending).toContainText("Retention has deleted nothing yet");
  await choose(page, /^segment.ms/, "5000");
  await advance(page, 6);
  await expect(pending).toBeEmpty();
});

test("replicas move to an added broker and off a removed one, in the same run", async ({ page }) => {
  await open(page, "explore/sandbox?t=5");
  await choose(page, /^Brokers/, "4 brokers");
  await advance(page, 1);
  await entity(page, /^Broker 4/).press("Enter");
  await click(page, "Move a replica here");
  await stepUntil(page, /is now assigned to Brokers \d, \d and 4/);
  await choose(page, /^Brokers/, "2 brokers");
  await advance(page, 2);
  await expect(entity(page, /^Broker \d/)).toHaveCount(2);
  await expect(entity(page, /^P\d on Broker/)).toHaveCount(6);
  await expect(clock(page)).toHaveText(/^8\./);
});

test("a reassignment that keeps the leader is not narrated as an election", async ({ page }) => {
  await open(page, "explore/sandbox?t=5");
  await press(page, " ");
  await choose(page, /^Replication factor/, "2");
  await expect(narration(page)).toContainText(/is the new leader|is now assigned to/);
  expect(await narration(page).innerText()).toContain("is now assigned to");
});

test("changes that Kafka does not support are rejected with a reason", async ({ page }) => {
  await open(page, "explore/sandbox?t=0");
  for (const [word, reason] of [
    [/^Partitions/, /2 partitions .*cannot remove/],
    [/^Destination/, /a consumer Producers write only to topics/],
    [/^Replication factor/, /4 The replication factor cannot exceed/],
  ]) {
    await page.getByRole("button", { name: word }).click();
    await expect(page.getByRole("menuitemradio", { name: reason })).toBeDisabled();
    await page.keyboard.press("Escape");
  }
  await choose(page, /^acks/, "acks=0");
  await page.getByText("More settings").click();
  await choose(page, /^enable.idempotence/, "true");
  await expect(page.getByRole("alert")).toContainText("acks");
});

test("a group added 30 days later receives the records that retention kept", async ({ page }) => {
  await open(page, "explore/sandbox?variant=analytics&t=2");
  await choose(page, "Add or remove", "Add a consumer group 30 days later");
  await expect(narration(page)).toContainText(/30 days later.*already deleted \d+ records/);
  await choose(page, /^Preset/, "payments");
  await page.getByText("More settings").click();
  await choose(page, /^Network/, "one region");
  await choose(page, /^cleanup.policy/, "compact");
  await expect(section(page, "More settings")).toContainText(/compact.*one region/);
  await choose(page, "Add or remove", "Add a consumer group 30 days later");
  await advance(page, 5);
  await expect(narration(page)).toContainText(/audit has read \d+ records.*still starts at offset 0/);
});

test("the narration stays true at rate 0, with empty brokers, and without a controller", async ({ page }) => {
  await open(page, "explore/sandbox?t=1");
  await choose(page, /^Brokers/, "7 brokers");
  await advance(page, 2);
  await expect(narration(page)).toContainText("on three of seven brokers");
  await choose(page, /^Rate/, "0 records");
  await expect(narration(page)).toContainText("No producer is sending");
  await page.locator('.stage [data-id^="ctrl:"]').first().click();
  await choose(page, "Break something", "Crash Controller 101");
  await page.keyboard.press("Escape");
  await choose(page, "Break something", "Crash Broker 2");
  await expect(narration(page)).toContainText(/Broker 2 has crashed.*No controller is active/);
});

test("the menu and the narration explain how Ottla and Kafka differ when a broker is killed", async ({ page }) => {
  await open(page, "explore/sandbox?t=1");
  await page.getByRole("button", { name: "Break something" }).click();
  await page.getByRole("menuitem", { name: /^Kill the process.*Kafka would wait/ }).click();
  await expect(narration(page)).toContainText(/Ottla.*Kafka would wait up to 9 s/);
});

test("the pipeline preset rejects an incompatible schema, and recovers from a poison pill", async ({ page }) => {
  await open(page, "explore/sandbox?variant=pipeline&t=3");
  // Changing the controllers restarts the run. The new run must still have all of the pipeline's components.
  await page.getByText("More settings").click();
  await choose(page, /^Controllers/, /^3/);
  await advance(page, 3);
  const select = (id: string) => page.locator(`.stage [data-id="${id}"]`).first().press("Enter");
  await select("prod:orders-db");
  await expect(section(page, "Selection").getByRole("link", { name: "Kafka Connect" })).toBeVisible();
  await click(page, "Send a poison pill");
  await advance(page, 6);
  await expect(narration(page)).toContainText("poison pill");
  await select("group:enricher");
  await click(page, "Skip poison pills");
  await advance(page, 20);
  await expect(section(page, "Selection")).toContainText(/Skipped\s*1/);
  await select("prod:orders-db");
  await click(page, "Deploy an incompatible schema");
  await advance(page, 2);
  await expect(narration(page)).toContainText("incompatible schema");
  await select("registry");
  await expect(section(page, "Selection")).toContainText("Last rejected for orders-value");
});

test("the largest cluster has a clean layout", async ({ page }) => {
  const long = "a-rather-long-name";
  const spec: Spec = {
    v: 1,
    name: "Large",
    cluster: { brokers: 7, controllers: 3 },
    topics: [
      { id: "orders", partitions: 12, rf: 3 },
      { id: long, partitions: 2, rf: 5 },
    ],
    producers: ["Orders", "Web", "Mobile", long].map((id) => ({ id, topic: "orders", rate: 5 })),
    groups: [
      { id: "billing", topic: "orders", members: 12 },
      { id: "audit", topic: "orders", members: 1 },
      { id: long, topic: long, members: 3 },
    ],
  };
  await open(page, `explore/sandbox?t=1${fragment({ spec })}`);
  await expect(entity(page, /^P\d+ on Broker/)).toHaveCount(46);
  for (const width of [1920, 1440, 1024, 390]) {
    await page.setViewportSize({ width, height: 900 });
    await expectCleanLayout(page);
  }
});

test("the narration reports when compaction is pending and what it has removed", async ({ page }) => {
  await open(page, "explore/sandbox?t=0");
  await page.getByText("More settings").click();
  await choose(page, "cleanup.policy", "compact");
  await expect(narration(page)).toContainText("Compaction has removed nothing from orders yet.");
  await choose(page, "segment.ms", "5000");
  await choose(page, "Keys", "one hot key");
  await advance(page, 20);
  await expect(narration(page)).toContainText(/Compaction has removed \d+ records/);
  await choose(page, "Keys", "no keys");
  await expect(narration(page)).toContainText("rejects records without a key");
});
