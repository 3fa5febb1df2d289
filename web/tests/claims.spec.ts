// Checks that every figure and scene keeps its claims while a reader presses its controls at random. A failure lists
// the moves. OTTLA_SEEDS sets the number of runs. Odd seeds run on a desktop, and even seeds on a phone.

import type { Locator, Page } from "@playwright/test";
import { CHAPTERS } from "../src/pages/learn/chapters";
import { figure } from "./harness/figure";
import { Reader, stopClocks } from "./harness/reader";
import { choose, open } from "./harness/scene";
import { expect, test } from "./harness/test";

const SEEDS = Array.from({ length: Number(process.env.OTTLA_SEEDS ?? 2) }, (_, index) => index + 1);
const PRESSES = 20;
const PHONE = { width: 360, height: 740 };
const DESKTOP = { width: 1440, height: 900 };
const ARTICLES = [...CHAPTERS.map(({ slug }) => `learn/${slug}`), "explore/walkthrough"];
const SCENES = [
  ...["sandbox", "cluster", "produce", "groups", "offsets", "replication", "pipeline", "lifecycle"],
  ...["run/broker-crash", "challenges/lose-an-ack"],
];

test.beforeEach(({ page }) => stopClocks(page));

async function readerOf(page: Page, name: string, seed?: number) {
  const shown = await figure(page, name);
  await shown.evaluate((element) => element.scrollIntoView({ block: "center" }));
  return new Reader(shown, seed);
}

/** Gives a figure's setting, if it has one, each of its values in turn as `turn` rises. */
async function chooseNth(shown: Locator, turn: number) {
  if ((await shown.locator(".rule .word").count()) === 0) return;
  await shown.locator(".rule .word").click();
  const values = shown.getByRole("menuitemradio");
  await values.first().waitFor();
  await values.nth(turn % (await values.count())).click();
}

/** Fails if a check has found nothing to examine, as happens when a drawing's markup changes. */
function expectAllExamined(readers: Reader[]) {
  const examined = new Set(readers.flatMap(({ examined }) => [...examined]));
  expect(readers.flatMap(({ stated }) => stated).filter((claim) => !examined.has(claim))).toEqual([]);
}

test("the first chapter and the sandbox keep their claims in a short run", async ({ page }) => {
  await page.goto("learn");

  const keys = await readerOf(page, "The key picks the partition");
  await page.getByLabel("Key", { exact: true }).fill("Alexandra");
  await keys.press("Send");
  await keys.wait(1);
  await keys.pressAtRandom(4);

  await (await readerOf(page, "Three replicas")).pressAtRandom(5);

  const failover = await readerOf(page, "The controller elects a leader");
  await failover.press("Power of Broker 1");
  await failover.wait(20);
  await failover.pressAtRandom(3);

  await open(page, "explore/sandbox?t=1");
  await new Reader(page.getByRole("main")).pressAtRandom(4);
});

test.describe("@soak", () => {
  for (const path of ARTICLES) {
    test(`the figures of ${path} keep their claims`, async ({ page }) => {
      const readers: Reader[] = [];
      test.setTimeout(SEEDS.length * 300_000);
      for (const seed of SEEDS) {
        await page.setViewportSize(seed % 2 ? DESKTOP : PHONE);
        await page.goto(path);
        await expect(page.getByRole("heading", { level: 1 })).toBeVisible();
        const names = await page.getByRole("figure").evaluateAll((all) => all.map(({ ariaLabel }) => ariaLabel!));
        expect(names.length > 0).toBe(path !== "learn/glossary");

        for (const name of names) {
          const reader = await readerOf(page, name, seed);
          await chooseNth(page.getByRole("figure", { name }), seed - 1);
          await reader.lookAtOutcome();
          await test.step(`${name}, seed ${seed}`, () => reader.pressAtRandom(PRESSES));
          readers.push(reader);
        }
      }
      expectAllExamined(readers);
    });
  }

  for (const scene of SCENES) {
    test(`the scene ${scene} keeps its claims`, async ({ page }) => {
      const readers: Reader[] = [];
      test.setTimeout(SEEDS.length * 300_000);
      for (const seed of SEEDS) {
        await page.setViewportSize(seed % 2 ? DESKTOP : PHONE);
        await open(page, `explore/${scene}?t=3`);
        const reader = new Reader(page.getByRole("main"), seed);
        await test.step(`seed ${seed}`, () => reader.pressAtRandom(PRESSES));
        readers.push(reader);
      }
      expectAllExamined(readers);
    });
  }

  // Random presses seldom reach these states.

  test("the switches leave the label of a network partition free", async ({ page }) => {
    await page.goto("learn/replication");
    await (await readerOf(page, "Three replicas")).press("Cut the links between Broker 2");
    await expect(page.getByText("network partition").first()).toBeVisible();
  });

  test("a broker that is off for long keeps its records in view", async ({ page }) => {
    await page.goto("learn/reassignment");
    const reader = await readerOf(page, "A replica moves");
    await reader.press("Power of Broker 2");
    await page.getByRole("button", { name: "Send" }).first().click({ clickCount: 60 });
    await reader.wait(2);
  });

  test("an early commit is not called at-least-once", async ({ page }) => {
    await page.goto("learn/offsets");
    const reader = await readerOf(page, "Position");
    for (const name of ["Poll", "Commit", "Crash", "Restart"]) {
      await reader.press(name);
      await reader.wait(2);
    }
    await expect(page.getByRole("figure").getByText(/^skip/)).toBeVisible();
  });

  test("a move that waits for a crashed broker is not shown as done", async ({ page }) => {
    await open(page, "explore/sandbox?t=1");
    const reader = new Reader(page.getByRole("main"));
    await choose(page, /^Replication factor/, "1");
    await reader.press("Power of Broker 3");
    await choose(page, /^Replication factor/, "3");
    await reader.wait(12);
    await expect(page.locator(".rule")).toContainText(/has not finished.*Broker 3/);
  });
});
