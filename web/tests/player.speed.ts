// Performance tests. They need an idle machine and a release build.

import type { Page } from "@playwright/test";
import { CLUSTER_SPEC } from "../src/cluster/spec";
import { choose, clock, fragment, open, press } from "./harness/scene";
import { expect, test } from "./harness/test";

const now = async (page: Page) => parseFloat(await clock(page).innerText());

function report(name: string, figure: number): number {
  console.log(`${name}: ${figure.toFixed(1)}`);
  return figure;
}

async function play(page: Page, pace: string) {
  await choose(page, /^Pace/, pace);
  await page.getByRole("button", { name: "Play" }).click();
}

test("×10 is ten times as fast as ×1", async ({ page }) => {
  await open(page, "explore/cluster?t=0");
  const speedAt = async (pace: string) => {
    await play(page, pace);
    const [from, startedAt] = [await now(page), performance.now()];
    await page.waitForTimeout(3000);
    const speed = ((await now(page)) - from) / (performance.now() - startedAt);
    await press(page, "Space");
    return speed;
  };
  expect(Math.abs(report("×10 over ×1", (await speedAt("×10")) / (await speedAt("×1"))) - 10)).toBeLessThan(2);
});

test("500 records per second render smoothly", async ({ page }) => {
  const producers = [..."ABCDE"].map((id) => ({ id, topic: "orders", rate: 20 }));
  await open(page, `explore/sandbox?t=1${fragment({ spec: { ...CLUSTER_SPEC, producers } })}`);
  await play(page, "×5");
  const { frames, longTasks } = await page.evaluate(async () => {
    const seen = { frames: 0, longTasks: 0 };
    new PerformanceObserver((tasks) => (seen.longTasks += tasks.getEntries().length)).observe({ type: "longtask" });
    for (const end = performance.now() + 5000; performance.now() < end; seen.frames++)
      await new Promise(requestAnimationFrame);
    return seen;
  });
  expect.soft(report("frames a second", frames / 5)).toBeGreaterThanOrEqual(55);
  expect(report("tasks over 50 ms", longTasks)).toBe(0);
});

test("a ten-minute run does not grow the heap, and any seek takes at most 150 ms", async ({ page }) => {
  test.setTimeout(600_000);
  await open(page, "explore/cluster?t=0");
  const tools = await page.context().newCDPSession(page);
  const heap = async () => {
    await tools.send("HeapProfiler.collectGarbage");
    return (await tools.send("Runtime.getHeapUsage")).usedSize / 1e6;
  };
  const before = await heap();
  await play(page, "×10");
  await expect.poll(() => now(page), { timeout: 500_000 }).toBeGreaterThanOrEqual(600);
  expect.soft(report("growth of the heap, MB", (await heap()) - before)).toBeLessThan(20);

  const slider = page.getByRole("slider", { name: "Time" });
  await slider.press("Home");
  await expect(clock(page)).toHaveText("0.000 s");
  const took = await clock(page).evaluateHandle((clock) => {
    const times: number[] = [];
    let pressedAt = 0;
    addEventListener("pointerdown", ({ timeStamp }) => (pressedAt = timeStamp), true);
    new MutationObserver(() => times.push(performance.now() - pressedAt)).observe(clock, {
      subtree: true,
      characterData: true,
    });
    return times;
  });
  const places = [950, 20, 700, 333, 901, 512, 77, 845];
  for (const x of places) {
    const shown = await clock(page).innerText();
    await slider.click({ position: { x, y: 36 } });
    await expect(clock(page)).not.toHaveText(shown);
  }
  const times = await took.jsonValue();
  expect(times).toHaveLength(places.length);
  expect(report("slowest seek, ms", Math.max(...times))).toBeLessThanOrEqual(150);
});
