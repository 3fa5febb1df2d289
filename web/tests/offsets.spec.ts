import { expectPresentable } from "./harness/looks";
import { advance, choose, click, expectReadouts, open, press, story, thing } from "./harness/scene";
import { expect, test } from "./harness/test";

test.beforeEach(({ page }) => open(page, "explore/offsets"));

test("only a commit lowers lag, and what is not committed is read again after a crash", async ({ page }) => {
  await expectReadouts(page, { leo: "0", position: "0", committed: "—", lag: "0" });
  await page.getByRole("button", { name: "Send", exact: true }).focus();
  await press(page, "Enter", "Enter", "Enter", "Enter", "Enter", "Tab", "Enter", "Enter", "Enter");
  await expectReadouts(page, { leo: "5", position: "3", committed: "—", lag: "5" });
  await press(page, "Tab", "Enter", "Enter", "Enter", "Tab", "Enter");
  await expectReadouts(page, { leo: "5", committed: "3", lag: "2", processed: "3" });
  await expect(page.getByText("group: billing, topic: orders, partition: 0, offset: 3")).toBeVisible();

  await click(page, "Poll", "Poll", "Crash");
  await expect(story(page)).toContainText("Two records were read but not committed");
  await click(page, "Restart");
  await expectReadouts(page, { position: "3", duplicates: "0" });
  await click(page, "Poll", "Poll");
  await expect(thing(page, /^P0/).getByText("again")).toHaveCount(2);
  await expectReadouts(page, { position: "5", duplicates: "2", lost: "0" });

  await choose(page, "Seek", "4");
  await expectReadouts(page, { position: "4", committed: "3" });
  await expectPresentable(page);
});

test("the way to commit decides whether a crash repeats records or skips them", async ({ page }) => {
  for (const [crash, readouts] of Object.entries({
    "Crash before the commit": { duplicates: "3", lost: "0" },
    "Crash after an early commit": { duplicates: "0", lost: "2" },
    "Crash between two auto-commits": { duplicates: /^[1-9]/, lost: "0" },
  })) {
    await choose(page, "Break something", crash);
    await advance(page, 30);
    await expectReadouts(page, { ...readouts, committed: "8" });
  }
});
