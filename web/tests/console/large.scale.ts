// Checks the console on a large cluster, and prints how long each step takes. The times are not asserted.

import type { Page } from "@playwright/test";
import { clientOf, expect, expectLoaded, follow, rowOf, test } from "../harness/console";
import type { Node } from "../harness/node";

const TOPICS = 5000;
const GROUPS = 1000;
const NAME_LENGTH = 200;
const MAX_RENDERED_ROWS = 60;

const nameOf = (kind: string, index: number) =>
  `.${kind}-${String(index).padStart(4, "0")}`.padStart(NAME_LENGTH, "com.example.fulfilment.warehouse.");

test("5,000 topics and 1,000 groups with 200-character names stay usable", async ({ page, cluster }) => {
  test.setTimeout(600_000);
  await fill(cluster);
  await page.addInitScript(() =>
    new PerformanceObserver((tasks) =>
      tasks.getEntries().forEach(({ duration }) => performance.mark("blocked", { detail: duration })),
    ).observe({ type: "longtask" }),
  );
  await step(page, "overview", async () => {
    await page.goto("./");
    await expect(rowOf(page, "Broker 3")).toBeVisible();
  });
  for (const [section, kind, total] of [
    ["Topics", "topic", TOPICS],
    ["Consumer groups", "group", GROUPS],
  ] as const) {
    const table = page.getByRole("table");
    await step(page, `${kind} list`, () => follow(page, section));
    await page.getByRole("searchbox").fill("example");
    await expect(table).toHaveAttribute("aria-rowcount", `${total + 1}`);
    await step(page, `${kind} sort`, () => table.getByRole("button").first().click());
    await step(page, `${kind} scroll`, async () => {
      await page.locator(".data-table").evaluate((box) => box.scrollTo({ top: box.scrollHeight }));
      await expect(table.locator(`[aria-rowindex="${total + 1}"]`)).toBeInViewport();
    });
    expect(await table.getByRole("row").count()).toBeLessThan(MAX_RENDERED_ROWS);
    await step(page, `${kind} search`, async () => {
      await page.getByRole("searchbox").fill(`${kind}-0777`);
      await expect(table).toHaveAttribute("aria-rowcount", "2");
    });
    await expect(table.getByText(`${kind}-0777`), "the end of a name must be readable").toBeInViewport({ ratio: 0.99 });
    await step(page, `${kind} page`, () => follow(page, nameOf(kind, 777)));
  }
  for (const name of ["Brokers", "Transactions"]) await step(page, name.toLowerCase(), () => follow(page, name));
});

async function fill(cluster: Node) {
  const admin = clientOf(cluster).admin();
  for (const batch of batches(TOPICS, 250)) {
    const topics = batch.map((index) => ({ topic: nameOf("topic", index), numPartitions: 1, replicationFactor: 1 }));
    await admin.createTopics({ topics, waitForLeaders: false, timeout: 60_000 });
  }
  await admin.disconnect();
  const createGroup = (index: number) =>
    cluster.ottla([
      "group",
      "seek",
      nameOf("group", index),
      "--create",
      "--to",
      "@earliest",
      "-t",
      nameOf("topic", index),
      "--yes",
    ]);
  for (const batch of batches(GROUPS, 10)) await Promise.all(batch.map(createGroup));
}

const batches = (total: number, size: number) =>
  Array.from({ length: total / size }, (_, batch) => Array.from({ length: size }, (_, index) => batch * size + index));

/**
 * Runs `action` and waits for the page to load. Prints the timings, and saves a screenshot in the test's output
 * directory.
 */
async function step(page: Page, name: string, action: () => Promise<unknown>) {
  await page.evaluate(() => performance.clearMarks());
  const start_ms = Date.now();
  await action();
  await expectLoaded(page);
  const elapsed_ms = Date.now() - start_ms;
  const tasks_ms = await page.evaluate(() =>
    performance.getEntriesByName("blocked").map((mark) => (mark as PerformanceMark).detail as number),
  );
  console.log(`${name}: ${elapsed_ms} ms, longest main thread task ${Math.max(0, ...tasks_ms) || "under 50"} ms`);
  await page.screenshot({ path: test.info().outputPath(`${name}.png`) });
}
