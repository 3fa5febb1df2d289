// The controls inside the drawings, the messages on the network, and slow motion.

import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { advance, choose, chooseByKeys, click, entity, fragment, narration, open, press } from "./harness/scene";
import { section, stepUntil, waitForAddress, waitForIdle } from "./harness/scene";
import { expect, test } from "./harness/test";

test("switches and sliders in the drawing act on the run, by mouse and by keyboard", async ({ page }) => {
  await open(page, "explore/run/kafka-101?t=0");
  const toggle = (name: string) => page.getByRole("switch", { name });
  await toggle("Slow down the links between Broker 1").click();
  await toggle("Cut the links between Broker 1").click();
  await expect(entity(page, "Broker 1, isolated")).toBeVisible();
  await toggle("Cut the links between Broker 1").click();
  await expect(entity(page, "Broker 1, slow")).toBeVisible();

  await page.locator('.drawing .pick[tabindex="0"]').focus();
  await press(page, "Tab", "ArrowRight");
  await expect(page.getByRole("slider", { name: "Records per second" })).toHaveAttribute("aria-valuetext", "1 rec./s");
  await expect(section(page, "Events")).toContainText("You set checkout-service to 1 records/s");
  await press(page, "Shift+Tab", "ArrowRight", "Tab", "Enter");
  await expect(page.locator(":focus")).toHaveAccessibleName(/^Power of Broker/);
  await expect(page.locator(":focus")).not.toBeChecked();
  await press(page, "Enter");
  await expect(narration(page)).toContainText("is back");
});

test("a message in flight shows its fields, and a link replays its drop", async ({ page }) => {
  await open(page, "explore/replication?t=5");
  await stepUntil(page, /sends/);
  await choose(page, /^Pace/, "×0.001");
  await click(page, "Play");
  await page.locator(".message.is-highlighted").dispatchEvent("pointerdown");
  const selection = section(page, "Selection");
  await expect(page.getByRole("button", { name: "Play" })).toBeVisible();
  await expect(selection).toContainText(/version \d+.*key: "order-\d+"/s);
  await expectCleanLayout(page);
  await expectAccessible(page);
  await click(page, "Drop this message");
  await expect(selection).toContainText("Dropped at");
  await expect(narration(page)).toContainText("The connection breaks");
  await advance(page, 1);
  await waitForAddress(page);
  await page.reload();
  await waitForIdle(page);
  await expect(selection).toContainText("Dropped at");

  await chooseByKeys(page, "m", "Fetch request");
  await expect(selection).toContainText(/Fetch request, version.*max_wait_ms/s);
});

test("a step plays in slow motion up to the next step, and the timeline ends with the scenario", async ({ page }) => {
  await open(page, "explore/run/kafka-101?t=0");
  await click(page, "Play");
  // The request is sent after step 2 and arrives before step 3, so a frozen picture would never show it in flight.
  const headline = await page.waitForFunction(
    () =>
      document.querySelector(".named .is-highlighted")?.textContent === "Produce request" &&
      document.querySelector("h1")?.textContent,
  );
  expect(await headline.jsonValue()).toContain("The partitioner maps the key");
  const timeline = page.getByRole("slider", { name: "Time" });
  await timeline.press("End");
  await expect(page.locator("main")).toHaveAttribute("data-ended");
  await expect(timeline.locator("circle")).toHaveAttribute(
    "cx",
    (await timeline.locator(".ahead").getAttribute("x2"))!,
  );
});

test("a scenario without brokers in its drawing shows the broker that the user crashes", async ({ page }) => {
  const commands = [{ at_us: 1000, cmd: { type: "fault", fault: "crash", target: "broker:2" } } as const];
  await open(page, `explore/run/eos?t=0.002${fragment({ commands })}`);
  await expect(narration(page)).toContainText("Broker 2 has crashed");
  await expect(entity(page, "Broker 2, crashed").locator(".now")).toHaveText("Broker 2");
});

test("the Transactions and Offsets drawings have switches, and messages that can be inspected", async ({ page }) => {
  for (const scenario of ["eos", "retention"]) {
    await open(page, `explore/run/${scenario}?t=0`);
    const power = page.getByRole("switch", { name: "Power of C1" }).first();
    await page.getByRole("button", { name: "Play" }).click();
    await page.waitForFunction(() => document.querySelector(".flight")?.dispatchEvent(new PointerEvent("pointerdown")));
    await expect(section(page, "Selection")).toContainText(/(request|response), version.*Decoded fields/s);
    await power.click();
    await expect(power).not.toBeChecked();
  }
});
