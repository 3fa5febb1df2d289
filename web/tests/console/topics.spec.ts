import { applyChange, expect, expectAccessibleInBothThemes, follow, manage, rowOf, test } from "../harness/console";

test("a topic is created, extended and deleted, each time with the equivalent command", async ({ page, cluster }) => {
  const dialog = page.getByRole("dialog");
  await page.goto("topics");
  await page.getByRole("button", { name: "Create topic" }).click();
  await dialog.getByLabel("Name").fill("orders");
  await expect(dialog.getByRole("alert")).toContainText("exists");
  await dialog.getByLabel("Name").fill("payments.eu");
  await dialog.getByLabel("Partitions").fill("4");
  await expect(dialog).toContainText("ottla topic create payments.eu --partitions 4");
  await dialog.getByLabel("Retention").fill("7");
  await expect(dialog).toContainText("retention.ms=7 (7 ms)");
  expect(await cluster.ottla(["topic", "list"])).not.toContain("payments.eu");
  await applyChange(page, "Create");

  await follow(page, "payments.eu");
  await follow(page, "Partitions");
  await expect(rowOf(page, "In sync")).toHaveCount(4);
  await manage(page, "Add partitions");
  await expect(dialog).toContainText("ottla topic add-partitions payments.eu --total 5");
  await applyChange(page, "Add partitions", "payments.eu");
  await expect(rowOf(page, "In sync")).toHaveCount(5);

  await manage(page, "Delete topic");
  await dialog.press("Escape");
  await expect(page.getByRole("button", { name: "Manage" })).toBeFocused();
  await manage(page, "Delete topic");
  await expect(dialog).toContainText("ottla topic delete payments.eu");
  await applyChange(page, "Delete", "payments.eu");
  await expect(page).toHaveURL(/topics$/);
  await page.goBack();
  await expect(page.getByRole("alert")).toContainText("payments.eu");
});

test("a retention change is shown as a diff, with the records that it deletes", async ({ page, cluster }) => {
  const dialog = page.getByRole("dialog");
  await cluster.ottla(["topic", "create", "retained"]);
  await cluster.ottla(["produce", "retained", "a", "b", "-p", "0"]);
  await cluster.ottla("group seek retaining --create --to 1 -t retained -p 0 --yes".split(" "));
  await page.goto("topics/retained/config");
  await page.getByRole("button", { name: "Edit retention.ms" }).click();
  await dialog.getByLabel("Value").fill("soon");
  await expect(dialog.getByRole("alert")).toContainText("expected a duration");
  await dialog.getByLabel("Value").fill("7");
  await expect(dialog).toContainText("Retention will delete all records: up to 2");
  await expect(dialog).toContainText("Group retaining (0 members) loses up to 1 unread record.");
  await dialog.getByLabel("Value").fill("3d");
  await expect(dialog).toContainText("Retention will now delete no records");
  await expect(dialog.getByRole("deletion")).toHaveText("retention.ms=604800000 (7 d)");
  await expect(dialog.getByRole("insertion")).toHaveText("retention.ms=259200000 (3 d)");
  await expectAccessibleInBothThemes(page);
  await applyChange(page, "Save", "retained");
  await expect(rowOf(page, /^retention\.ms/)).toContainText("259200000");
  expect(await cluster.ottla(["config", "get", "--topic", "retained", "-o", "json"])).toContain("259200000");

  await page.goto("topics/retained/records");
  await page.getByRole("button", { name: "Produce" }).click();
  await dialog.getByLabel("Key", { exact: true }).fill("k");
  await dialog.getByLabel("Value format").selectOption("Tombstone");
  await expect(dialog).toContainText("is not compacted, so a tombstone deletes nothing");
  await dialog.getByRole("button", { name: "Cancel" }).click();

  const noRecords = page.getByText("No records found.");
  await expect(page.getByRole("cell", { name: "b", exact: true })).toBeVisible();
  await cluster.ottla(["config", "set", "--topic", "retained", "file.delete.delay.ms=0", "--yes"]);
  await cluster.ottla(["topic", "trim", "retained", "--before", "1", "-p", "0", "--yes"]);
  await expect(page.getByRole("cell", { name: "a", exact: true })).toBeHidden();
  await manage(page, "Delete records");
  await dialog.getByLabel("Records", { exact: true }).selectOption("All");
  await expect(dialog).toContainText("A backup keeps them");
  await applyChange(page, "Delete records", "retained");
  await expect(noRecords).toBeVisible();
  await expect(page.getByRole("region", { name: "Summary" })).toContainText("Size0 B", { timeout: 20_000 });
  expect(await cluster.ottla(["consume", "retained", "--from", "@earliest", "--exit-at-end"])).toBe("");
});

test("the search and the sort order survive Back and reload", async ({ page, cluster }) => {
  await cluster.ottla(["topic", "create", "sorted-9", "-p", "1"]);
  await cluster.ottla(["topic", "create", "sorted-10", "-p", "2"]);
  const names = page.locator("td:first-child").getByRole("link");
  await page.goto("topics");
  await page.getByRole("searchbox").fill("SORTED");
  await expect(names).toHaveText(["sorted-9", "sorted-10"]);
  await page.getByRole("button", { name: "Partitions" }).click();
  await follow(page, "sorted-9");
  await page.goBack();
  await expect(names).toHaveText(["sorted-10", "sorted-9"]);
  await page.reload();
  await expect(names).toHaveText(["sorted-10", "sorted-9"]);
});

test("a long table renders only the rows in view, and skew links to its scenario", async ({ page, cluster }) => {
  await cluster.ottla(["topic", "create", "skewed", "-p", "120", "-r", "1"]);
  await cluster.ottla(["produce", "skewed", "--key", "hot"], "tea\n".repeat(1000));
  await page.goto("topics/skewed/partitions");
  await expect(page.getByRole("table")).toHaveAttribute("aria-rowcount", "121");
  await expect(async () => {
    await page.locator(".data-table").press("End");
    await expect(rowOf(page, /^119/)).toBeInViewport({ timeout: 5000 });
  }).toPass();
  expect(await page.getByRole("row").count()).toBeLessThan(60);
  await follow(page, "See it in the explorer");
  await expect(page).toHaveTitle(/Hot partition/);
  await cluster.ottla(["topic", "delete", "skewed", "--yes"]);
});
