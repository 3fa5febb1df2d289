import { applyChange, expect, follow, problemOf, test } from "../harness/console";

// With these defaults, a test can make records old by backdating them.
test.use({ clusterFlags: "--set ottla.defaults=kafka" });

test("the warning of expiring records adds its group to the topic's hold", async ({ page, cluster }) => {
  const hold = "ottla.retention.hold.groups";
  await cluster.ottla(["topic", "create", "aging", "-p", "1", "-c", "retention.ms=3d", "-c", `${hold}=audit`]);
  await cluster.ottla(["produce", "aging", "--timestamp", "-61h", "a", "b", "c"]);
  await cluster.ottla(["group", "seek", "stopped", "--create", "--offsets", "aging-0=0", "--yes"]);

  await page.goto("groups");
  await follow(page, "stopped");
  await problemOf(page, "Retention deletes").getByRole("button", { name: "Keep its records" }).click();
  await applyChange(page, "Keep records", "aging");

  await expect(page.getByText("Retention keeps its unread records.")).toBeVisible();
  expect(await cluster.ottla(["config", "get", "--topic", "aging", hold])).toContain("audit,stopped");
});
