import type { Page } from "@playwright/test";
import { expectCleanLayout, expectPresentable } from "./harness/layout";
import { advance, choose, entity, narration, open, stepUntil } from "./harness/scene";
import { expect, test } from "./harness/test";

const cells = (page: Page, txn: string) => page.locator(`.drawing [data-txn="${txn}"]`);
const processed = (page: Page, group: string) => page.getByTestId(`${group}-count`);

/** Opens the scene while its first transaction contains records. */
async function openDuringTransaction(page: Page) {
  await open(page, "explore/pipeline?t=0");
  await stepUntil(page, "The open transaction contains 2 invoices.");
  await expect(cells(page, "open")).toHaveCount(2);
}

test("a read_committed group receives a transaction only after its commit marker", async ({ page }) => {
  await openDuringTransaction(page);
  await expect(entity(page, /^Topic invoices, last stable offset 0,/)).toBeVisible();
  await expect(entity(page, /^Transaction coordinator.*Ongoing, times out in/)).toBeVisible();
  await expect(entity(page, /^invoicer, stream processor/)).toContainText("stand-in");
  await expect(processed(page, "accounting")).toHaveText("0 read");
  await advance(page, 3);
  await expect(cells(page, "commit_marker")).toHaveCount(1);
  await expect(processed(page, "accounting")).toHaveText(/^[1-9] read$/);
  await expectPresentable(page);
});

test("a restart aborts the open transaction, and only read_uncommitted sees duplicates", async ({ page }) => {
  await openDuringTransaction(page);
  await choose(page, "Break something", "Crash invoicer");
  await expect(narration(page)).toContainText("its transaction is open");
  await choose(page, "Break something", "Restart invoicer");
  await advance(page, 5);
  await expect(processed(page, "audit")).toContainText("2 twice");
  await expect(processed(page, "accounting")).toHaveText(/^[1-9]\d* read$/);
  await expectCleanLayout(page);
});

test("the coordinator aborts a frozen processor's transaction at the timeout", async ({ page }) => {
  await openDuringTransaction(page);
  await choose(page, "Break something", "Freeze invoicer");
  await advance(page, 10);
  await expect(narration(page)).toContainText("its transaction was aborted");
  await expect(cells(page, "aborted")).toHaveCount(2);
  await expect(cells(page, "abort_marker")).toHaveCount(1);
  await expect(processed(page, "accounting")).toHaveText("0 read");
});

test("without transactions, a crash causes duplicates for every group", async ({ page }) => {
  await openDuringTransaction(page);
  await choose(page, "Transactions", "without transactions");
  await advance(page, 2);
  await choose(page, "Break something", "Crash invoicer");
  await choose(page, "Break something", "Restart invoicer");
  await advance(page, 5);
  await expect(processed(page, "accounting")).toContainText("twice");
  await expect(narration(page)).toContainText("at-least-once");
});

for (const [scenario, shown] of [
  ["eos-boundary?t=12", /^email, external system, 6 requests, 3 took effect twice/],
  ["schema-break?t=12", /^rejected: incompatible/],
  ["poison-pill?t=15&variant=dead-letter", /^version 1, schema id 1/],
] as const)
  test(`${scenario} draws its outcome at every width`, async ({ page }) => {
    await open(page, `explore/run/${scenario}`);
    await expectPresentable(page);
    await expect(page.getByRole("img", { name: shown })).toBeVisible();
  });
