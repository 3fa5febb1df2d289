// Helpers for interacting with a scene.

import { expect, type Page } from "@playwright/test";
import { deflateSync } from "node:zlib";
import type { Run } from "../../src/contract";

/**
 * Waits until the player has no pending actions. Polls directly, because an assertion's backoff would wait longer than
 * needed.
 */
export const waitForIdle = (page: Page) =>
  page.waitForFunction(
    () => document.querySelector('main[aria-busy="false"]') && !document.querySelector('.panel > [aria-busy="true"]'),
    null,
    {
      polling: 5,
      timeout: 120_000,
    },
  );

/** Opens a scene, such as `explore/cluster?t=5`. A link with `t` opens paused. */
export async function open(page: Page, path: string) {
  await page.goto(path);
  await waitForIdle(page);
}

export async function press(page: Page, ...keys: string[]) {
  for (const key of keys) {
    await page.keyboard.press(key);
    await waitForIdle(page);
  }
}

/** Opens a menu or setting and chooses the item labeled `item`. */
export async function choose(page: Page, menu: string | RegExp, item: string | RegExp) {
  await page.getByRole("button", { name: menu }).and(page.locator("[aria-haspopup]")).click();
  await page.getByRole("menu").getByText(item, { exact: true }).click();
  await waitForIdle(page);
}

/** Repeatedly presses a key, such as Tab or an arrow, until the focused element's name starts with `name`. */
export async function reach(page: Page, key: string, name: string) {
  const focused = () =>
    page.evaluate(() => document.activeElement?.ariaLabel ?? document.activeElement?.textContent ?? "");
  for (let presses = 0; presses < 40 && !(await focused()).startsWith(name); presses++) await page.keyboard.press(key);
  expect((await focused()).slice(0, name.length)).toBe(name);
}

/** Opens a menu with a key, and chooses an item with the arrow keys and Enter. */
export async function chooseByKeys(page: Page, opener: string, item: string) {
  await page.keyboard.press(opener);
  await expect(page.getByRole("menu").locator(":focus")).toBeVisible();
  await reach(page, "ArrowDown", item);
  await press(page, "Enter");
}

/** Pauses and advances the timeline by whole seconds. */
export async function advance(page: Page, seconds: number) {
  const times = (count: number, key: string) => Array<string>(Math.floor(count)).fill(key);
  await page.getByRole("slider", { name: "Time" }).focus();
  // The player runs actions in order, so waiting once at the end is enough.
  for (const key of [...times(seconds / 10, "PageUp"), ...times(seconds % 10, "ArrowRight")])
    await page.keyboard.press(key);
  await waitForIdle(page);
}

/** Builds a link fragment independently of the page's own encoder. */
export const fragment = (run: Partial<Run>) =>
  `#run=${deflateSync(JSON.stringify({ v: 1, ...run })).toString("base64url")}`;

/** Waits until the address describes the paused run. The page updates it a few times per second. */
export async function waitForAddress(page: Page) {
  await expect(page).toHaveURL(new RegExp(`digest=${await page.getByTestId("digest").innerText()}`));
}

/** Captures the visible state of the scene, for comparisons. */
export async function moment(page: Page) {
  return {
    clock: await clock(page).innerText(),
    narration: await narration(page).innerText(),
    stage: await page.locator(".stage .drawing").textContent(),
    events: await section(page, "Events").innerText(),
    digest: await page.getByTestId("digest").innerText(),
  };
}

export const clock = (page: Page) => page.getByTestId("clock");
/** Locates a panel section by its title. */
export const section = (page: Page, name: string) => page.getByRole("region", { name });
export const narration = (page: Page) => page.getByRole("heading", { level: 1 });

/** Locates an entity on the stage by its accessible name. */
export const entity = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name }).and(page.locator(".drawing .pick"));

/** Clicks the named buttons in order. */
export async function click(page: Page, ...names: string[]) {
  for (const name of names) {
    await page.getByRole("button", { name, exact: true }).click();
    await waitForIdle(page);
  }
}

/** Steps forward until the narration matches `words`. */
export async function stepUntil(page: Page, words: string | RegExp) {
  for (let steps = 0; steps < 30 && !(await narration(page).innerText()).match(words); steps++) await press(page, ".");
  await expect(narration(page)).toContainText(words);
}

/** Returns the number shown by the stage element with this test id. */
export const readout = async (page: Page, id: string) =>
  Number(await page.locator(".stage").getByTestId(id).textContent());

/** Checks the text of elements by test id. */
export async function expectReadouts(page: Page, readouts: Record<string, string | RegExp>) {
  await Promise.all(Object.entries(readouts).map(([id, text]) => expect(page.getByTestId(id), id).toHaveText(text)));
}
