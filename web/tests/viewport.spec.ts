// Checks that the stage and the controls of every scene fit common laptop windows, and are usable on a phone.

import { readFileSync } from "node:fs";
import { scenarios } from "../site/engine";
import type { Spec } from "../src/contract";
import { findViewportProblems } from "./harness/layout";
import { open } from "./harness/scene";
import { expect, test } from "./harness/test";

const WINDOWS = [
  { width: 1280, height: 720 },
  { width: 1366, height: 650 },
  { width: 390, height: 844 },
];
const SCENES = ["cluster", "produce", "groups", "offsets", "replication", "pipeline", "lifecycle", "sandbox"];

function stageOf(slug: string) {
  const spec: Spec = JSON.parse(readFileSync(`../crates/apps/explorer/scenarios/${slug}.json`, "utf8"));
  return spec.stage ?? "cluster";
}
const scenarioByStage = new Map(scenarios().map((slug) => [stageOf(slug), slug]));

const PATHS = [
  ...SCENES.map((scene) => `${scene}?t=5`),
  ...[...scenarioByStage.values()].map((slug) => `run/${slug}?t=5`),
  "run/broker-crash?t=5&vs=acks-1",
];

for (const path of PATHS) {
  test(`${path} fits the window and no control is covered`, async ({ page }) => {
    await open(page, `explore/${path}`);
    await expect(page.locator(".stage .drawing").first()).toBeVisible();
    for (const size of WINDOWS) {
      await page.setViewportSize(size);
      expect.soft(await findViewportProblems(page), `${size.width}x${size.height}`).toEqual([]);
    }
  });
}

test("focusing the timeline on a phone does not scroll the page", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await open(page, "explore/cluster?t=5");
  await page.getByRole("slider", { name: "Time" }).focus();
  expect(await page.evaluate(() => scrollY)).toBe(0);
});
