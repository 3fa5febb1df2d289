import { expectPresentable, findViewportProblems } from "./harness/layout";
import { advance, choose, click, expectReadouts, open, press, stepUntil, narration, entity } from "./harness/scene";
import { expect, test } from "./harness/test";

test.beforeEach(({ page }) => open(page, "explore/offsets"));

test("only a commit reduces lag, and uncommitted records are redelivered after a crash", async ({ page }) => {
  await expectReadouts(page, { leo: "0", position: "0", committed: "none", lag: "0" });
  await page.getByRole("button", { name: "Send", exact: true }).focus();
  await press(page, "Enter", "Enter", "Enter", "Enter", "Enter", "Tab", "Enter", "Enter", "Enter");
  await expectReadouts(page, { leo: "5", position: "3", committed: "none", lag: "5" });
  await press(page, "Tab", "Enter", "Enter", "Enter", "Tab", "Enter");
  await expectReadouts(page, { leo: "5", committed: "3", lag: "2", processed: "3", "lag-sum": "5 − 3 = 2" });
  await expect(page.getByText("group: billing, topic: orders, partition: 0, offset: 3")).toBeVisible();

  await click(page, "Poll", "Poll", "Crash");
  await expect(narration(page)).toContainText("Two records were polled but not committed");
  await click(page, "Restart");
  await expectReadouts(page, { position: "3", duplicates: "0" });
  await click(page, "Poll", "Poll");
  await expect(entity(page, /^P0/).getByText("redelivered")).toHaveCount(2);
  await expectReadouts(page, { position: "5", duplicates: "2", lost: "0" });

  await click(page, "Commit");
  await choose(page, "Seek", "4");
  await expectReadouts(page, { position: "4", committed: "5" });
  await choose(page, "Rewind", "By 2 records");
  await expectReadouts(page, { position: "2" });
  await expect(page.getByRole("img", { name: "Commit of 3, still in the log" })).toBeVisible();
  // Commit again to roll the segment that contains the previous commit, so that the segment can be compacted.
  await click(page, "Commit");
  await stepUntil(page, "Compaction has removed one older commit.");
  await expect(page.getByRole("img", { name: "Commit of 3, removed by compaction" })).toBeVisible();
  await expectPresentable(page);
});

test("the commit mode determines whether a crash repeats or skips records", async ({ page }) => {
  const crash = async (name: string, readouts: Record<string, string | RegExp>) => {
    await choose(page, "Break something", name);
    await advance(page, 30);
    await expectReadouts(page, { ...readouts, committed: "8" });
  };
  await crash("Crash before the commit", { duplicates: "3", "applied-twice": "1", lost: "0" });
  await crash("Crash after an early commit", { duplicates: "0", lost: "2" });
  await expect(entity(page, /^P0/).getByText(/^skip/)).toHaveCount(2);
  await crash("Crash after an auto-commit", { duplicates: "0", lost: /^[1-9]/ });
  await choose(page, "External system", "idempotent");
  await crash("Crash between two auto-commits", {
    duplicates: /^[1-9]/,
    absorbed: /^[1-9]/,
    "applied-twice": "0",
    lost: "0",
  });
});

test("a transaction commits its output and offset together, or neither", async ({ page }) => {
  const output = entity(page, /^Output P0/);
  await choose(page, "Commit mode", "in a transaction");
  await click(page, "Send", "Send", "Poll", "Process");
  await expectReadouts(page, { "output-leo": "1", lso: "0", guarantee: "exactly-once within Kafka" });
  await click(page, "Abort");
  await expect(narration(page)).toContainText("C1 aborts the transaction");
  await expectReadouts(page, { "output-leo": "2", lso: "2", position: "0", committed: "none" });

  await click(page, "Poll", "Process", "Commit");
  await advance(page, 1);
  await expect(narration(page)).toContainText("commits its output and offset 1 atomically");
  await expectReadouts(page, { lso: "4", committed: "1" });
  await press(page, ",", ",");
  await expect(narration(page)).toContainText("where it is pending");
  await expectReadouts(page, { pending: "pending offset: 1", committed: "none", lso: "2" });
  await advance(page, 1);

  await click(page, "Poll", "Process", "Crash", "Restart");
  await expect(narration(page)).toContainText("fences the old one");
  await expectReadouts(page, { lso: "6", position: "1" });

  await click(page, "Poll", "Process");
  await advance(page, 11);
  await expect(narration(page)).toContainText("transaction.timeout.ms");
  await expect(output.getByText("aborted")).toHaveCount(3);
  await expect(output.getByText("committed")).toHaveCount(1);
  await expectPresentable(page);
});

test("the largest stage and all controls fit on laptop screens", async ({ page }) => {
  await choose(page, "Commit mode", "in a transaction");
  for (const size of [
    { width: 1280, height: 720 },
    { width: 1366, height: 650 },
  ]) {
    await page.setViewportSize(size);
    await expect.poll(() => findViewportProblems(page)).toEqual([]);
  }
});
