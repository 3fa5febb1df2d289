// Fixtures and helpers for the console's tests.

import type { Page } from "@playwright/test";
import kafkajs from "kafkajs";
import { expectAccessible } from "./layout";
import { startNode, type Node } from "./node";
import { test as base, expect } from "./test";

export { expect };

/**
 * Provides three nodes with the demo's traffic. Tests with the same `clusterFlags` share the cluster, so each must use
 * its own topics and groups.
 */
export const test = base.extend<object, { cluster: Node; clusterFlags: string }>({
  clusterFlags: ["", { scope: "worker", option: true }],
  cluster: [
    async ({ clusterFlags }, use) => {
      const cluster = await startNode("--demo", ...clusterFlags.split(" ").filter(Boolean));
      try {
        await expect(() => cluster.ottla(["group", "describe", "billing"])).toPass({ timeout: 60_000 });
        await use(cluster);
      } finally {
        await cluster.stop();
      }
    },
    { scope: "worker" },
  ],
  baseURL: ({ cluster }, use) => use(cluster.url),
  viewport: { width: 1280, height: 720 },
});

/** Returns the table rows that contain `text`. If `table` is given, searches only the table with that name. */
export const rowOf = (page: Page, text: string | RegExp, table?: string) =>
  page.getByRole("table", { name: table, exact: true }).getByRole("row").filter({ hasText: text });

/** Returns the banners of the problems that contain `text`. */
export const problemOf = (page: Page, text: string | RegExp) =>
  page.getByRole("region", { name: "Problems" }).locator(".callout").filter({ hasText: text });

/** Follows a link by its exact name. */
export const follow = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first().click();

/** Chooses an item in a topic's menu of changes. */
export async function manage(page: Page, item: string) {
  await page.getByRole("button", { name: "Manage" }).click();
  await page.getByRole("menuitem", { name: item }).click();
}

/** Applies the change in the open dialog. With `confirm`, checks that the change first requires typing that name. */
export async function applyChange(page: Page, action: string, confirm?: string) {
  const dialog = page.getByRole("dialog");
  const button = dialog.getByRole("button", { name: action, exact: true });
  if (confirm !== undefined) {
    const field = dialog.getByLabel(`Type ${confirm} to confirm`);
    await field.fill(confirm.slice(0, -1));
    await expect(dialog.locator('[aria-busy="true"]')).toHaveCount(0);
    await expect(button).toBeDisabled();
    await field.fill(confirm);
  }
  await button.click();
  await expect(dialog).toBeHidden();
}

/** Waits until the page has loaded, and checks that it shows no error and does not scroll sideways. */
export async function expectLoaded(page: Page) {
  await page.waitForFunction(() => document.querySelector("h1") && !document.querySelector('[aria-busy="true"]'));
  await expect(page.getByRole("alert")).toHaveText([]);
  await expect.poll(() => page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
}

/** Checks accessibility, and then contrast in the dark theme. */
export async function expectAccessibleInBothThemes(page: Page) {
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: "dark" });
  await expect(page.locator("html")).toHaveAttribute("data-theme", "dark");
  await expectAccessible(page, ["color-contrast"]);
  await page.emulateMedia({ colorScheme: "light" });
}

/** Returns a Kafka client for a cluster without authentication. */
export const clientOf = ({ bootstrap }: Pick<Node, "bootstrap">) =>
  new kafkajs.Kafka({
    brokers: bootstrap.split(","),
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { initialRetryTime: 50, retries: 10 },
  });
