// The Rust tests check the judging of every challenge. These tests check that the page lets a user play.

import { readdirSync } from "node:fs";
import { expectCleanLayout, findViewportProblems } from "./harness/layout";
import { advance, click, narration, open, section, waitForAddress, waitForIdle } from "./harness/scene";
import { expect, test } from "./harness/test";

test("a challenge is solved with the controls in its drawing, and its link replays the attempt", async ({ page }) => {
  await page.goto("explore/challenges");
  await expect(page.getByRole("listitem")).toHaveCount(readdirSync("../crates/apps/explorer/challenges").length);
  await page.getByRole("link", { name: /Lose an acknowledged record/ }).click();
  await waitForIdle(page);
  await page.getByRole("switch", { name: "Cut the links between Broker 1" }).click();
  await advance(page, 10);
  await page.getByRole("switch", { name: "Power of Broker 1" }).click();
  await advance(page, 5);
  await click(page, "Force an unclean election");
  await advance(page, 2);
  await expect(narration(page)).toContainText("Solved.");
  await expect(section(page, "In production")).toContainText("min.insync.replicas=2");
  await waitForAddress(page);
  await open(page, page.url().replace("?", "/?"));
  await expect(narration(page)).toContainText("Solved.");
  await page.goto("explore/challenges");
  await expect(page.getByRole("link", { name: /Solved/ })).toHaveCount(1);
});

test("a wrong move loses with a reason, and the hints lead to the solution", async ({ page }) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  await open(page, "explore/challenges/survive-a-blackout");
  expect(await findViewportProblems(page)).toEqual([]);
  await click(page, "min.insync.replicas=3");
  await expect(narration(page)).toHaveText("You chose: min.insync.replicas=3.");
  await expect(page.getByRole("button", { name: "flush.messages=1" })).toBeDisabled();
  await click(page, "Skip to the verdict");
  await expect(narration(page)).toHaveText(/Not solved.*6 acknowledged records/);
  await expectCleanLayout(page);
  await click(page, "Show hint 1 of 3", "Show hint 2 of 3", "Show hint 3 of 3", "Watch the solution");
  await advance(page, 20);
  await expect(narration(page)).toContainText("That is one solution.");
});

test("a double click spends one move, and a complaint ends with its cause", async ({ page }) => {
  await open(page, "explore/challenges/survive-the-sale");
  const moves = async () => parseInt(await page.getByText(/moves? and/).innerText());
  const before = await moves();
  await page.getByRole("group", { name: "Moves" }).getByRole("button").first().dblclick();
  await waitForIdle(page);
  expect(await moves()).toBe(before - 1);

  await open(page, "explore/challenges/survive-a-blackout");
  await click(page, "flush.messages=1");
  await page.getByRole("button", { name: "min.insync.replicas=3" }).dispatchEvent("click");
  await expect(page.getByRole("alert")).toContainText("no moves left");
  await click(page, "Skip to the verdict");
  await expect(narration(page)).toContainText("Solved.");
  expect(await page.getByRole("alert").count()).toBe(0);
});

test("a corrupt record is drawn, and so is its repair", async ({ page }) => {
  await open(page, "explore/run/self-repair?act=flip&t=0");
  await expect(page.locator(".stage .crack")).toHaveCount(1);
  await open(page, "explore/run/self-repair?act=repaired&t=0");
  await expect(page.locator(".stage .crack")).toHaveCount(0);
  await expect(page.getByTestId("repair")).toBeVisible();
  await expectCleanLayout(page);
});
