import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, expectLoaded, rowOf } from "../harness/console";
import { startNode } from "../harness/node";
import { test } from "../harness/test";

test("a tiered topic shows where its records are, a search finds one, and its deletion is undone", async ({ page }) => {
  const store = mkdtempSync(join(tmpdir(), "ottla-store-"));
  const settings = [
    `ottla.remote.storage.url=${store}`,
    "ottla.backup.interval.ms=0",
    "log.retention.check.interval.ms=100",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
  ];
  const node = await startNode(...settings.map((setting) => `--set=${setting}`));
  try {
    await node.ottla("topic create old -p 1 -c remote.storage.enable=true -c local.retention.ms=1".split(" "));
    await node.ottla(["produce", "old", "first", "second", "third"]);
    await page.goto(`${node.url}topics/old/partitions`);
    for (const column of ["Local from", "Remote until"]) {
      const headers = page.getByRole("table", { name: "Partitions" }).getByRole("columnheader");
      await expect(headers.filter({ hasText: column })).toBeVisible();
      const index = (await headers.allInnerTexts()).findIndex((text) => text.includes(column));
      await expect(rowOf(page, "In sync").locator("> *").nth(index)).toHaveText("3", { timeout: 30_000 });
    }
    await expectLoaded(page);

    await page.goto(`${node.url}topics/old/records?filter=second`);
    await expect(rowOf(page, "second")).toHaveCount(1);
    await expect(rowOf(page, "first")).toHaveCount(0);

    await page.goto(node.url);
    await expectLoaded(page);
    await expect(page.getByRole("heading", { name: "Backup" })).toHaveCount(0);
    await node.ottla("config set --cluster ottla.backup.interval.ms=1h".split(" "));
    await node.ottla(["backup", "now"]);
    await page.reload();
    await expect(page.locator("dt:text('Complete up to') + dd")).toHaveText(/\d\d:\d\d/);
    await expect(page.locator("dt:text('Status') + dd")).toHaveText("OK");

    await page.goto(`${node.url}topics/old`);
    await page.getByRole("button", { name: "Manage" }).click();
    await page.getByRole("menuitem", { name: "Delete topic" }).click();
    const undo = page.locator(".shell-command", { hasText: "ottla restore" });
    await expect(undo.locator("code")).toHaveText(/^ottla restore --topic old --topic-id[ =]\S{22} --replace -b \S+$/);
    const command = await undo.locator("code").innerText();
    await page.getByLabel("to confirm").fill("old");
    await page.getByRole("button", { name: "Delete", exact: true }).click();

    await page.getByRole("link", { name: "Undo" }).click();
    await expect(page.getByRole("heading", { name: "This topic was deleted" })).toBeVisible({ timeout: 15_000 });
    await expect(undo.getByRole("button", { name: "Copy" })).toBeVisible();

    await node.ottla(["backup", "now"]);
    const deleted = page.getByRole("table", { name: "Deleted topics" });
    for (const path of ["", "topics"]) {
      await page.goto(node.url + path);
      await expect(deleted).toContainText(/old.*Complete/);
      await expect(undo.locator("code")).toHaveText(command);
      await expectLoaded(page);
    }

    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Name" }).fill("old");
    await expect(page.getByRole("option", { name: "old Deleted topic" })).toHaveAttribute("href", "topics/old");
    await page.keyboard.press("Escape");

    await node.ottla(command.split(" ").slice(1, -2));
    await expect(deleted).toHaveCount(0, { timeout: 15_000 });
  } finally {
    await node.stop();
    rmSync(store, { recursive: true });
  }
});
