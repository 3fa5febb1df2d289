import { applyChange, expect, expectAccessibleInBothThemes, follow, rowOf, test } from "../harness/console";

// The plan must not depend on how full the disk of this machine is.
test.use({
  clusterFlags: "--set ottla.balancer.max.disk.percent=100 --set ottla.leader.return.delay.ms=100",
});

test("a broker goes through maintenance, and a static voter is not removed", async ({ page }) => {
  await page.goto("brokers/2");
  await page.getByRole("button", { name: "Begin maintenance" }).click();
  await expect(page.getByRole("dialog")).toContainText("ottla broker maintenance 2");
  await applyChange(page, "Begin maintenance");
  await expect(page.getByText("The broker is safe to stop.")).toBeVisible();
  await expect(rowOf(page, "Broker 2", "Brokers")).toContainText("Maintenance");
  await expectAccessibleInBothThemes(page);
  await follow(page, "Overview");
  await expect(page.getByText("Broker 2 is in maintenance.")).toBeVisible();

  await page.goto("brokers/3");
  await page.getByRole("button", { name: "Begin maintenance" }).click();
  await expect(page.getByRole("dialog")).toContainText("Broker 2 is already in maintenance");
  await page.goto("brokers/2");
  await page.getByRole("button", { name: "End maintenance" }).click();
  await applyChange(page, "End maintenance");
  await expect(rowOf(page, "Broker 2", "Brokers")).toContainText("Up");

  await page.getByRole("button", { name: "Remove", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("static quorum");
  await expect(dialog.getByRole("button", { name: "Remove" })).toBeDisabled();
});
