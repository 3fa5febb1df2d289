import type { Locator } from "@playwright/test";
import { caption, captionsOf, figure } from "./harness/figure";
import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { expect, test } from "./harness/test";

// With reduced motion, a figure stays at its opening moment until the reader acts.
test.use({ contextOptions: { reducedMotion: "reduce" } });

const power = (shown: Locator, name: string) => shown.getByRole("switch", { name: `Power of ${name}` }).click();

test("the first screen is one log, to which Send appends records that can be inspected", async ({ page }) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto("learn");
  const shown = await figure(page, "One log");
  await expect(page.getByRole("link", { name: "See all of it at once" })).toBeInViewport();
  await shown.getByRole("button", { name: "Send" }).click({ clickCount: 3 });
  await expect(caption(shown)).toContainText("The log holds six records");
  await shown.locator(".cell").first().click();
  await expect(shown.getByRole("region", { name: "Selection" })).toContainText(/Key.*shopper-\d.*Value/);
  await expectAccessible(page);
});

test("each design shows its flaw or its cure, and uses no term before the text has defined it", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto("learn");
  for (const [name, claim] of Object.entries({
    "One log": /three records/,
    "Two consumers": /audit is off, and the log keeps its [1-9]/,
    "One consumer falls behind": /lag keeps growing/,
    "Records are dealt out in turn": /[1-9] orders? too late/,
    "The key picks the partition": /in the sequence in which they were placed/,
    "A broker is off": /P1 can be neither written nor read/,
    "Three replicas": /the same three records/,
    "The controller elects a leader": /Broker 1 is the leader/,
    "A consumer is off": /Nobody reads P1/,
    "A consumer group rebalances": /Three consumers share/,
  }))
    await expect(caption(await figure(page, name))).toContainText(claim);
  expect(await captionsOf(await figure(page, "The lifecycle"))).toMatch(
    /gets P1.*lag is 1\..*lag is 0\..*elects Broker [13].*rejoins every ISR/,
  );
  await expectCleanLayout(page);

  const premature = await page.locator("main").evaluate((main) => {
    const blocks = [...main.children];
    return [...main.querySelectorAll("dfn")].flatMap((term) => {
      const earlier = blocks.slice(0, blocks.indexOf(term.closest("main > *")!)).filter((it) => !it.matches("h2"));
      const pattern = new RegExp(`\\b${term.textContent.replace(/s$/, "")}`, "i");
      return earlier.some((block) => pattern.test(block.textContent)) ? term.textContent : [];
    });
  });
  expect(premature).toEqual([]);
});

test("the caption follows the reader's crash of a leader to the election", async ({ page }) => {
  await page.goto("learn");
  const shown = await figure(page, "The controller elects a leader");
  await power(shown, "Broker 1");
  await expect(caption(shown)).toContainText("Broker 1 is off, but the controller does not know yet");
  await shown.getByRole("slider", { name: "Time" }).press("End");
  await expect(caption(shown)).toContainText(/elected Broker 2.*two replicas, and no acknowledged records/);
});
