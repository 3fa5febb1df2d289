// Takes the pictures that the README and the documentation show.

import { execFileSync } from "node:child_process";
import { statSync } from "node:fs";
import { expect, expectLoaded, rowOf, test } from "./harness/console";
import { choose, narration } from "./harness/scene";

const ANIMATION = "../docs/images/explorer.gif";
const MAX_ANIMATION_BYTES = 2_000_000;

test("the explorer during a failover", async ({ page, node }, { outputDir }) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto(`${node.url}explore`);
  await expect(narration(page)).toContainText("sends record");

  let frames = 0;
  const start_ms = Date.now();
  const filmUntil = async (words: RegExp) => {
    while (!words.test(await narration(page).innerText()))
      await page.screenshot({ path: `${outputDir}/${frames++}.png` });
  };
  await filmUntil(/all three replicas/);
  await choose(page, "Break something", "Crash Broker 2");
  await filmUntil(/is the new leader/);
  await filmUntil(/^(?![^]*is the new leader)/);

  // One palette without dithering, so that a frame stores only what has moved.
  const rate = frames / ((Date.now() - start_ms) / 1000);
  const filter = "fps=8,split[a][b];[a]palettegen=max_colors=96[p];[b][p]paletteuse=dither=none:diff_mode=rectangle";
  execFileSync("ffmpeg", [
    "-y",
    "-v",
    "error",
    "-framerate",
    `${rate}`,
    "-i",
    `${outputDir}/%d.png`,
    "-vf",
    filter,
    ANIMATION,
  ]);
  expect(statSync(ANIMATION).size).toBeLessThan(MAX_ANIMATION_BYTES);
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
  await page.screenshot({ path: "../docs/images/console.png" });
});
