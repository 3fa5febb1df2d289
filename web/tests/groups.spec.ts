import type { Page } from "@playwright/test";
import { expectCleanLayout, expectPresentable, findViewportProblems } from "./harness/layout";
import {
  advance,
  choose,
  click,
  expectReadouts,
  open,
  press,
  readout,
  section,
  stepUntil,
  narration,
  entity,
} from "./harness/scene";
import { expect, test } from "./harness/test";

const SCENE = "explore/groups?t=8";

async function expectOneOwnerEach(page: Page) {
  await expect
    .poll(async () =>
      (
        await entity(page, /of billing/)
          .getByText(/^P\d$/)
          .allTextContents()
      ).sort(),
    )
    .toEqual(["P0", "P1", "P2"]);
}

test("partitions are reassigned as consumers join and leave, and per-key order is preserved", async ({ page }) => {
  await open(page, SCENE);
  await expectOneOwnerEach(page);
  await click(page, "Add a consumer to billing");
  await stepUntil(page, "No consumer in billing is reading");
  await expect(page.getByText("paused for the rebalance")).toHaveCount(3);
  await stepUntil(page, "C4 is idle");
  await expect(page.getByText("idle: no partition assigned")).toHaveCount(1);
  await expectReadouts(page, { idle: "1", "owner-orders-0": "C1", moved: "0 moved", paused: /[1-9].* paused/ });
  await expectOneOwnerEach(page);

  await click(page, "Remove a consumer from billing", "Remove a consumer from billing");
  await advance(page, 10);
  await expect(entity(page, /assigned P\d, P\d$/)).toHaveCount(1);
  await expectOneOwnerEach(page);

  await choose(page, "Routing", "by key");
  await choose(page, "Break something", "Crash C2 and add a consumer");
  await advance(page, 6);
  await expect(narration(page)).toContainText("The rebalance is waiting for C2");
  await expect(section(page, "Lag over time")).toContainText("above the");
  await advance(page, 10);
  await expectReadouts(page, { overtaken: /^[1-9]/, "out-of-order": "0" });
});

test("cooperative and KIP-848 rebalances pause no consumer when no partition moves", async ({ page }) => {
  await open(page, SCENE);
  for (const [index, protocol] of ["cooperative", "KIP-848"].entries()) {
    await choose(page, "Protocol", protocol);
    await stepUntil(page, "restarted with the new setting");
    await advance(page, 10);
    await click(page, "Add a consumer to billing");
    await advance(page, 10);
    await expectReadouts(page, { idle: String(index + 1), paused: "0 ms paused" });
    await expectOneOwnerEach(page);
  }
});

test("a new partition owner resumes at the last commit, and a new group obeys auto.offset.reset", async ({ page }) => {
  await open(page, SCENE);
  await entity(page, "C3 of billing").click();
  let uncommitted = 0;
  for (let steps = 0; steps < 12 && !uncommitted; steps++) {
    await press(page, ".");
    uncommitted = (await readout(page, "position")) - (await readout(page, "committed"));
  }
  expect(uncommitted).toBeGreaterThan(0);
  await choose(page, "Break something", "Crash C3");
  await advance(page, 3);
  await expect(narration(page)).toContainText("C3 sends no heartbeats.");
  await stepUntil(page, "took over P2");
  await advance(page, 2);
  await expectReadouts(page, { duplicates: String(uncommitted) });

  await choose(page, "Add a group", "audit, starting at the earliest offset");
  await stepUntil(page, "audit started at the earliest offset");
  await choose(page, "Add a group", "shipping, starting at the latest offset");
  await stepUntil(page, "shipping started at the log end offset");
  await advance(page, 2);
  await expect(entity(page, /^\w+ on P\d, position/)).toHaveCount(3);
  await expectPresentable(page);
});

test("twelve consumers fit in a short viewport", async ({ page }) => {
  await page.setViewportSize({ width: 1366, height: 650 });
  await open(page, SCENE);
  await choose(page, "Consumers", "12 consumers");
  await advance(page, 10);
  await expect(entity(page, /of billing/)).toHaveCount(12);
  expect(await findViewportProblems(page)).toEqual([]);
  await expectCleanLayout(page);
});

test("a hot partition's log and lag are drawn to scale", async ({ page }) => {
  await open(page, "explore/run/hot-partition?t=10");
  const pixelsPerRecord = async (id: number) => {
    const label = await entity(page, new RegExp(`^P${id},`)).getAttribute("aria-label");
    return Number(await page.getByTestId(`length-${id}`).getAttribute("width")) / Number(label?.match(/\d+(?= rec)/));
  };
  const lagWidth = async () =>
    (
      await entity(page, /^C2 of/)
        .locator(".lag")
        .boundingBox()
    )?.width ?? 0;
  const [scale, lag] = [await pixelsPerRecord(0), await lagWidth()];
  await advance(page, 9);
  expect(await pixelsPerRecord(1)).toBeCloseTo(scale);
  expect(await lagWidth()).toBeGreaterThan(1.5 * lag);
  await expect(entity(page, /^P1,/)).toContainText("top key acme-corp");
  await expect(entity(page, /^Broker 2, leader of P1, [89]\d%/)).toBeVisible();
  await expectPresentable(page);
});

test("a consumer crash shows the pause and the redelivered records, always on P1", async ({ page }) => {
  await open(page, "explore/run/consumer-crash?t=0");
  const seen = new Set<string>();
  for (let step = 0; step < 8; step++) {
    await press(page, ".");
    await expect(page.getByTestId("close-up")).toHaveText("P1");
    if ((await entity(page, /paused for the rebalance/).count()) === 2) seen.add("pause");
    if ((await page.locator(".drawing").getByText("redelivered", { exact: true }).count()) > 0) seen.add("redelivery");
  }
  expect([...seen]).toEqual(["pause", "redelivery"]);
  await expect(entity(page, /^billing, 2 of 3 consumers running/)).toBeVisible();
});

test("a replaying group moves along the log while the other groups stay at its end", async ({ page }) => {
  await open(page, "explore/run/many-groups?t=0");
  await stepUntil(page, "audit replays the whole log");
  await expect(entity(page, /^audit on P2, position 0/)).toBeVisible();
  await expect(entity(page, /^(billing|shipping) on P\d, position 10/)).toHaveCount(6);
  await advance(page, 8);
  await expect(entity(page, /^audit on P\d, position 1\d/)).toHaveCount(3);
  await expectPresentable(page);
});
