import { caption, captionsOf, figure, showStep } from "./harness/figure";
import { expectAccessible } from "./harness/layout";
import { waitForIdle, entity } from "./harness/scene";
import { expect, test } from "./harness/test";

test("the walkthrough shows causes before effects, ends with zero lag, and opens in the sandbox", async ({ page }) => {
  await page.goto("explore/walkthrough");
  const read = async (name: string) => captionsOf(await figure(page, name));
  expect(await read("Producer")).toMatch(/sender sends the batch.*offset of P1 is still 5/);
  expect(await read("Broker Leader")).toMatch(/in flight.*is 5\..*at offset 5.*increases to 6\./);
  expect(await read("Follower Replicas")).toMatch(/watermark advances to 6/);
  expect(await read("ISR Tracker")).toMatch(/removed from the ISR.*rejoins the ISR/);

  const controller = await figure(page, "Controller");
  const missedAt = await showStep(controller, 2);
  await expect(caption(controller)).toContainText("no heartbeat for 9 s");
  await expect(controller.getByRole("button", { name: /Broker [13], leader/ })).toHaveCount(0);
  await expect(controller).toContainText("P1 has been unavailable for");
  expect(await showStep(controller, 3)).toBeGreaterThanOrEqual(missedAt);
  await expect(controller.getByRole("button", { name: /Broker [13], leader/ })).toHaveCount(1);
  await expect(controller).toContainText(/P1 was unavailable for 9(\.\d)? s/);

  expect(await read("Consumer Group")).toMatch(
    /processes 4 records per second.*two consumers process [78] records per second.*process 1[12] records per second/,
  );
  expect(await read("Offset Store")).toMatch(/position is 38; the committed offset stays 36.*advances to 38/);
  expect(await read("Lag Monitor")).toMatch(/42 − committed offset 38 = lag 4.*42 − committed offset 42 = lag 0/);
  await expect(page.locator("#sandbox")).toContainText("log end offset 42 − committed offset 42 = lag 0");
  await expectAccessible(page);

  await page.getByRole("link", { name: "Open this cluster in the sandbox" }).click();
  await waitForIdle(page);
  await expect(entity(page, "P1 of orders, 42 records")).toBeVisible();
  await expect(entity(page, "P1 on Broker 3, leader")).toBeVisible();
});
