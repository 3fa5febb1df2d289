// Takes the screenshots that the README and the documentation show.

import { expect, expectLoaded, rowOf, test } from "./harness/console";
import { choose, chooseByKeys, open, section, stepUntil } from "./harness/scene";

test("the explorer after a failover", async ({ page, node }) => {
  await page.setViewportSize({ width: 1440, height: 900 });
  await open(page, `${node.url}explore/cluster?t=9`);
  await chooseByKeys(page, "f", "Crash Broker 2");
  await stepUntil(page, "Broker 3 is the new leader");
  await choose(page, /^Show/, "changes");
  const election = section(page, "Events").getByRole("listitem").filter({ hasText: "Broker 3 was elected leader" });
  await election.getByRole("button", { name: /Why/ }).click();
  await page.getByText(/^because you .*Broker 2/).evaluate((cause) => cause.scrollIntoView({ block: "center" }));
  await page.screenshot({ path: "../docs/explorer.png", animations: "disabled" });
});

test("the console's overview of the demo", async ({ page }) => {
  const sampleCount = async () => {
    const response = await page.request.get("api/v1/console/throughput");
    return ((await response.json()) as { samples: unknown[] }).samples.length;
  };
  await expect.poll(sampleCount, { timeout: 120_000 }).toBeGreaterThan(12);
  await page.goto("./");
  await expect(page.locator("canvas")).toHaveCount(2);
  await expect(rowOf(page, "analytics")).toBeVisible();
  await expectLoaded(page);
  await page.screenshot({ path: "../docs/console.png" });
});
