import type { Page } from "@playwright/test";
import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { open, press, waitForIdle, narration } from "./harness/scene";
import { expect, test } from "./harness/test";

const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name, exact: true });

const currentComponent = (page: Page) => page.locator('.client-inset [aria-current="true"]');

/** What the inset highlights in each of the first eight steps. */
const COMPONENTS = [
  /send.*order-1014/,
  /Serializer.*schema 1/,
  /Partitioner.*% 3 = 1/,
  /Accumulator.*batch of 3 records/,
  /Sender.*to Broker 2/,
  /waiting for the ack/,
  /ackfrom Broker 2/,
  /Application/,
];

async function push(page: Page, name: string | RegExp) {
  await button(page, name).press("Enter");
  await waitForIdle(page);
}

test.beforeEach(async ({ page }) => {
  await open(page, "explore/lifecycle");
  await expect(narration(page)).toContainText("passes the record order-1014 to producer.send()");
});

test("Next and the right arrow go through nine steps to commitSync(), and Back undoes a step", async ({ page }) => {
  await expect(button(page, "Back")).toBeDisabled();
  for (let step = 1; step < 9; step++) {
    await expect(page.getByText(`Step ${step} / 9`)).toBeVisible();
    await expect(currentComponent(page)).toContainText(COMPONENTS[step - 1] ?? "");
    await expectCleanLayout(page);
    await (step === 1 ? push(page, "Next") : press(page, "ArrowRight"));
  }
  await expect(page.getByText("Step 9 / 9")).toBeVisible();
  await expect(page.getByText("consumer.commitSync();")).toBeVisible();
  await expect(narration(page)).toContainText("the lag is 0");
  await expect(currentComponent(page)).toContainText("__consumer_offsets");
  await expect(page.locator(".drawing")).toContainText("offset 7 stored");
  await expect(button(page, "Next")).toBeDisabled();
  await push(page, "Go");
  await push(page, "Back");
  await expect(page.getByText("Step 8 / 9")).toBeVisible();
  await expect(page.getByText("client.PollFetches(ctx)")).toBeVisible();
  await expectAccessible(page);
});

test("the record is delivered even if its leader crashes while it is in flight", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await push(page, /^Request/);
  await expect(narration(page)).toContainText("sends the batch to Broker 2");
  await push(page, "Crash the leader now");
  await push(page, /^Append/);
  await expect(narration(page)).toContainText("Broker 3 appends the batch");
  await expectCleanLayout(page);
  await push(page, /^Commit/);
  await expect(narration(page)).toContainText("the lag is 0");
});
