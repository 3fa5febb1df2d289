import type { Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import type { Spec } from "../src/contract";
import { THEMES } from "../src/shell/themes";
import { expectCleanLayout, findViewportProblems } from "./harness/layout";
import { choose, open, press, section, narration, entity, waitForIdle } from "./harness/scene";
import { expect, test } from "./harness/test";

const FIRST = THEMES[0]!.slugs;

const specOf = (slug: string): Spec =>
  JSON.parse(readFileSync(new URL(`../../crates/apps/explorer/scenarios/${slug}.json`, import.meta.url), "utf8"));
const variantName = (slug: string, variant: string) => specOf(slug).variants!.find(({ id }) => id === variant)!.name;

/** Steps through the scenario with the keyboard and checks that all expectations hold. */
async function playToEnd(page: Page) {
  const ending = section(page, "Expectations");
  while (!(await ending.isVisible())) {
    await press(page, "]");
    await expectCleanLayout(page);
  }
  expect(new Set(await ending.getByRole("cell").allInnerTexts())).toEqual(new Set(["holds"]));
}

/** Returns one result's value for each variant, in variant order. */
async function compared(page: Page, label: string | RegExp): Promise<number[]> {
  const result = section(page, "Results by variant").getByRole("group", { name: label, exact: true });
  await expect(result).not.toContainText("running", { timeout: 150_000 });
  return (await result.getByRole("cell").allInnerTexts()).map((text) => Number(text.replaceAll(",", "")));
}

async function tabTo(page: Page, name: RegExp) {
  const focused = page.getByRole("button", { name }).and(page.locator(":focus"));
  for (let tabs = 0; tabs < 40 && (await focused.count()) === 0; tabs++) await page.keyboard.press("Tab");
  await expect(focused).toBeVisible();
}

async function chooseByKeys(page: Page, opener: string, ...moves: string[]) {
  await page.keyboard.press(opener);
  await expect(page.getByRole("menu").locator(":focus")).toBeVisible();
  for (const key of [...moves, "Enter"]) await page.keyboard.press(key);
}

for (const slug of [...FIRST, "work-queue"]) {
  test(`${slug} plays to the end and meets its expectations`, async ({ page }) => {
    await open(page, `explore/run/${slug}?t=0`);
    await playToEnd(page);
  });
}

test("keyboard only: open a scenario, change its variant, select, inject a fault and trace its cause", async ({
  page,
}) => {
  await open(page, "explore/run/kafka-101?t=0");
  await tabTo(page, /^Scenarios/);
  await page.keyboard.press("Enter");
  await expect
    .poll(async () => (await page.getByRole("menuitemradio").locator("span").allInnerTexts()).slice(0, 6))
    .toEqual(FIRST.map((slug) => specOf(slug).name));
  await chooseByKeys(page, "ArrowDown", "ArrowDown");
  await expect(page).toHaveTitle(/Broker crash/);
  await waitForIdle(page);
  await tabTo(page, /^Variant/);
  await chooseByKeys(page, "Enter", "ArrowDown");
  await expect(page).toHaveURL(/variant=acks-1/);

  await open(page, "explore/run/broker-crash?variant=acks-1&t=1");
  await expect(entity(page, /acks=1/)).toBeVisible();
  await press(page, "Tab", "Enter", "ArrowRight", "ArrowDown", "Enter");
  await expect(section(page, "Selection").getByRole("heading")).toHaveText("Broker 3");
  await chooseByKeys(page, "f", "ArrowDown", "ArrowDown", "ArrowDown", "ArrowDown");
  await expect(entity(page, "Broker 3, killed")).toBeVisible();
  await press(page, "w");
  await expect(section(page, "Events")).toContainText("because you");
  await press(page, "?");
  await expect(page.getByRole("dialog")).toContainText("Play or pause");
});

test("a quiz shows the user's guess with the answer, and clicking an earlier step returns to it", async ({ page }) => {
  const steps = specOf("many-groups").steps!.filter(({ text, only }) => text && (!only || only.includes("latest")));
  const { id, quiz } = steps.find((step) => step.quiz)!;
  const guess = quiz!.choices[0]!;
  await open(page, `explore/run/many-groups?variant=latest&act=${id}&t=0`);
  const asked = await narration(page).innerText();
  await page.getByRole("checkbox", { name: /^Pause at each/ }).check();
  await choose(page, "Guess", guess);
  await expect(page.locator(".rule")).toContainText(`${quiz!.question} You guessed: ${guess}.`);
  await page.getByText("Steps so far").click();
  const history = section(page, "Steps so far").getByRole("listitem");
  await history
    .nth(steps.findIndex((step) => step.id === id))
    .getByRole("button")
    .click();
  await expect(narration(page)).toHaveText(asked);
});

test("if Broker 2 crashes at the start, the Kafka 101 narration adapts and never claims three replicas", async ({
  page,
}) => {
  await open(page, "explore/run/kafka-101?t=0");
  const opening = await narration(page).innerText();
  await choose(page, "Break something", "Crash Broker 2");
  await expect(narration(page)).toContainText("Broker 2 has crashed");
  await expect(page.locator(".rule")).toContainText("text is paused");
  while (!(await section(page, "Expectations").isVisible())) {
    await press(page, ".");
    await expect(narration(page)).not.toContainText(/all three|three (in-sync )?(replicas|brokers) have/i);
  }
  // The story has continued, because Broker 2 was fenced.
  await expect(narration(page)).toContainText("Order is guaranteed within a partition");
  await page.getByRole("link", { name: "Start over" }).click();
  await waitForIdle(page);
  await expect(narration(page)).toHaveText(opening);
  await expect(page.locator(".rule")).not.toContainText("text is paused");
});

test("two compared runs fit the window", async ({ page }) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  for (const link of ["hot-partition?t=10&vs=salted", "rolling-restart?t=4&vs=crash"]) {
    await open(page, `explore/run/${link}`);
    await expect(narration(page)).toHaveText(/^Above: /);
    await expect(page.locator(".compared p > small")).toHaveCount(2);
    expect(await findViewportProblems(page)).toEqual([]);
  }
});

test("without an unclean election the partition is offline; with one, records are lost", async ({ page }) => {
  await open(page, "explore/run/unclean-election?act=offline&t=0");
  await expect(page.locator(".stage")).toContainText("offline");
  await expect(page.getByTestId("ledger-lost-acked")).toHaveText("0");
  await press(page, "c", "]", "l");
  await expect(page).toHaveURL(/vs=elect/);
  await expect(page.locator(".compared p > small")).toHaveText([
    "P0 has lost no acknowledged records.",
    "P0 has lost acknowledged records.",
  ]);
  await expect(section(page, "Other differences")).toContainText(/Above, P0 is offline. Below, Broker \d leads P0./);
  await expect(section(page, `Above: ${variantName("unclean-election", "halt")}`)).toContainText("offline");
  await expect(
    section(page, `Below: ${variantName("unclean-election", "elect")}`)
      .locator(".now")
      .first(),
  ).toHaveText("Broker 1");
  await expectCleanLayout(page);
  await choose(page, /^Compared with/, "stop comparing");
  await choose(page, /^Variant/, variantName("unclean-election", "elect"));
  await playToEnd(page);
  await expect(page.getByTestId("ledger-lost-acked")).toHaveText(/^[1-9]/);
  await expect(page.getByTestId("ledger-truncated")).toHaveText(/^[1-9]/);
});

test("a rebalance storm causes the most lag with the eager protocol", async ({ page }) => {
  await open(page, "explore/run/rebalance-storm?t=0&vs=static");
  const [eager, ...others] = await compared(
    page,
    specOf("rebalance-storm").results!.find(({ value }) => value.includes("lag_area"))!.label,
  );
  expect(others).toHaveLength(3);
  expect(Math.max(...others)).toBeLessThan(eager!);
  await expect(page.getByRole("img", { name: /^Lag of/ })).toHaveCount(4);
  await expectCleanLayout(page);
});

test("the step buttons go forward and back, and a comparison keeps the story and aligns its steps", async ({
  page,
}) => {
  await open(page, "explore/run/broker-crash?t=0");
  const step = (number: number) => page.getByRole("button", { name: `Step ${number} of` });
  await step(6).click();
  await expect(narration(page)).toContainText("has found the new leader");
  await expect(entity(page, /^P1 on Broker 2/)).toContainText("must truncate 3");
  await step(3).click();
  await expect(step(3)).toHaveAttribute("aria-current", "step");
  await press(page, "c");
  await expect(narration(page)).toContainText("Above: Broker 2 has crashed");
  await step(5).click();
  await expect(narration(page)).toContainText("elected Broker 3");
  await expect(page.locator(".compared").getByLabel("P1 on Broker 3, leader")).toHaveCount(2);
});

test("the lower run of a comparison has its own records, and shares the upper run's commands", async ({ page }) => {
  await open(page, "explore/run/broker-crash?t=4.25&vs=acks-1");
  const [above, below, selection] = [section(page, "Above"), section(page, "Below"), section(page, "Selection")];
  const lastCell = (run: typeof above) => run.getByLabel("P1 on Broker 2").locator(".cell").last();
  await lastCell(below).click();
  await expect(selection).toContainText(/Record \(acks=1\).*Journey.*ack for/);
  await lastCell(above).click();
  await expect(selection).toContainText(/^Record\s*Key.*appended/);
  await expect(selection).not.toContainText("ack for");
  await expect(below.locator(".is-selected")).toHaveCount(0);
  await below.getByRole("switch", { name: "Power of Broker 3" }).click();
  await expect(entity(page, "Broker 3, crashed")).toHaveCount(2);
});

test("a link to a step without text opens the next narrated step, and an unknown step is named", async ({ page }) => {
  await open(page, "explore/run/kafka-101?act=send&t=0");
  await expect(narration(page)).toContainText("The partitioner maps the key");
  await expect(page.locator(".stage .drawing")).not.toContainText(/lag|acks|ISR/);
  await open(page, "explore/run/kafka-101?act=sent");
  await expect(page.getByRole("alert")).toContainText("“sent”, which this run does not have");
});

test("a record shows its content and journey, by mouse and by keyboard", async ({ page }) => {
  await open(page, "explore/run/kafka-101?act=committed&t=0");
  const selection = section(page, "Selection");
  await page.locator(".stage .cell").first().click();
  await expect(selection).toContainText(/Key\s*user-42.*Value.*Partition\s*P1.*Offset\s*0.*Journey.*appended/);
  await expect(page.locator(".cell.is-selected")).toHaveCount(3);
  await expectCleanLayout(page);
  await entity(page, /^P1 on Broker 3/).press("Enter");
  await selection.getByRole("button", { name: "Offset 0" }).press("Enter");
  await selection.getByRole("listitem").first().getByRole("button").click();
  await expect(selection.getByRole("listitem")).toHaveCount(1);
});
