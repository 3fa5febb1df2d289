// On a phone, a sentence and the thing that it describes must be on the screen together.

import type { Locator } from "@playwright/test";
import { caption, figure, showStep } from "./harness/figure";
import { click, narration, open } from "./harness/scene";
import { expect, test } from "./harness/test";

test.use({ viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true });

/** Checks that an element is inside the window, and that no sticky element covers its middle. */
async function expectSeen(element: Locator) {
  const isSeen = (it: Element) => {
    const { x, y, width, height, bottom } = it.getBoundingClientRect();
    const cover = document
      .elementFromPoint(x + width / 2, y + height / 2)
      ?.closest(".narration, .transport, figcaption");
    return y >= 0 && bottom <= innerHeight && (!cover || cover.contains(it));
  };
  await expect.poll(() => element.evaluate(isSeen), { timeout: 10_000 }).toBe(true);
}

test("each step of One record shows its sentence and its subject", async ({ page }) => {
  await open(page, "explore/lifecycle");
  const subjects = {
    Append: page.locator(".stage .highlight-frame").first(),
    Poll: page.locator('.stage [data-id^="cons:"] .now'),
    Serialize: page.locator('.client-inset [aria-current="true"]'),
  };
  for (const [step, subject] of Object.entries(subjects)) {
    await page.getByRole("list", { name: "Steps" }).getByRole("button", { name: step }).dispatchEvent("click");
    await expect(page.locator('.stops [aria-current="step"]')).toContainText(step);
    await expectSeen(subject);
    await expectSeen(narration(page));
  }
});

test("a scenario's step shows its sentence and its subject", async ({ page }) => {
  await open(page, "explore/run/consumer-crash?act=expired&t=0");
  await expectSeen(page.locator(".stage .now").last());
  await expectSeen(narration(page));
});

test("a challenge starts with its brief", async ({ page }) => {
  await open(page, "explore/challenges/survive-a-blackout");
  await expectSeen(page.locator(".brief"));
  await click(page, "flush.messages=1");
  await expectSeen(narration(page));
});

test("a tall figure keeps its caption on the screen", async ({ page }) => {
  await page.goto("learn/exactly-once");
  const shown = await figure(page, "A transaction commits");
  await showStep(shown, 0);
  await shown.evaluate((element) => element.scrollIntoView());
  await expectSeen(caption(shown));
});

test("a tapped term does not stop the next figure", async ({ page }) => {
  await page.goto("learn/topics");
  await page.locator("dfn", { hasText: "partitions" }).tap();
  await expect(caption(await figure(page))).toContainText("A record is appended");
});
