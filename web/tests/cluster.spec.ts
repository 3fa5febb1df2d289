import type { Page } from "@playwright/test";
import { expectCleanLayout, findViewportProblems } from "./harness/layout";
import {
  advance,
  choose,
  chooseByKeys,
  clock,
  moment,
  open,
  press,
  reach,
  section,
  waitForIdle,
  stepUntil,
  narration,
  entity,
} from "./harness/scene";
import { expect, test } from "./harness/test";

test("the cluster scene shows every component, with arrow key navigation and glossary highlights", async ({ page }) => {
  await open(page, "explore/cluster?t=2");
  const names = [
    ...["Producer Orders, acks=all, idempotent", "Producer Payments, key=userId", "Producer Web, linger.ms=20"],
    ...[1, 2, 3].flatMap((n) => [
      `Broker ${n}, running`,
      `P${n - 1} of orders`,
      `P${n - 1} on Broker ${n}, leader`,
      `billing C${n} reads P${n - 1}`,
    ]),
    ...["analytics C1 reads P0 and P1", "analytics C2 reads P2", "Topic orders, 3 partitions, replication factor 3"],
    ...["KRaft controller", "Group coordinator, on Broker", "Transaction coordinator", "Schema Registry"],
    ...["Kafka Connect source orders-db", "Kafka Connect sink warehouse", "Stream processor invoicer"],
  ];
  const spoken = await page.locator(".drawing").ariaSnapshot();
  for (const name of names) expect(spoken).toContain(`button "${name}`);
  for (const words of ["Producers", "Kafka cluster", "Consumer groups", "ISR", "high watermark", "LEO", "stand-in"])
    await expect(page.locator(".drawing")).toContainText(words);
  const reached = await page.locator('.drawing .pick[tabindex="0"]').evaluate((first) => {
    const seen = new Set([first]);
    for (const from of seen) {
      for (const key of ["ArrowLeft", "ArrowRight", "ArrowUp", "ArrowDown"]) {
        from.focus();
        from.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
        seen.add(document.activeElement as SVGElement);
      }
    }
    return seen.size;
  });
  await expect(entity(page, /./)).toHaveCount(reached);

  await entity(page, "Producer Orders").press("Enter");
  await expect(section(page, "Selection")).toContainText(/epoch 0\s*Next sequence\s*P0:\s\d/);
  await entity(page, "Transaction coordinator").click();
  await expect(section(page, "Selection")).toContainText("invoicer-C1");
  await page.getByRole("button", { name: "Copy link" }).focus();
  await press(page, "Escape");
  await expect(page.getByText("Select any component.")).toBeVisible();
  await expect(entity(page, "Transaction coordinator")).toBeFocused();

  await choose(page, "Glossary", "High watermark");
  await expect(narration(page)).toContainText("Consumers read no further.");
  await expect(page.locator(".stage [data-term-match]")).toHaveText([
    /^high watermark\d+$/,
    ...Array<RegExp>(4).fill(/^(HW|high watermark) \d+$/),
  ]);

  await entity(page, "P0 on Broker 2, follower, topic orders").press("Enter");
  await expect(page.locator(".stage [data-term-match]")).toHaveCount(0);
  await page.getByRole("button", { name: "Send a record here" }).press("Enter");
  await stepUntil(page, "Broker 2 responds with NOT_LEADER_OR_FOLLOWER");
});

test("the connectors, the processor, the registry and the transaction coordinator fail and restart", async ({
  page,
}) => {
  await open(page, "explore/cluster?t=3");
  for (const name of [
    "Schema Registry",
    "Kafka Connect source",
    "Kafka Connect sink",
    "Stream processor",
    "Transaction coordinator",
  ]) {
    await entity(page, name).press("Enter");
    for (const [action, count] of [
      [/^Crash/, 1],
      [/^Restart/, 0],
    ] as const) {
      await section(page, "Selection").getByRole("button", { name: action }).click();
      await waitForIdle(page);
      await expect(entity(page, /crashed/)).toHaveCount(count);
    }
  }
  await press(page, "t");
  for (const words of ["Schema Registry", "Kafka Connect source", "Kafka Connect sink", "invoicer-C1", "LSO"])
    await expect(page.locator(".stage")).toContainText(words);
});

test("the drawing fits small windows, and no line crosses a word or leads to a crashed broker", async ({ page }) => {
  await open(page, "explore/cluster?t=7");
  await chooseByKeys(page, "f", "Crash Broker 2");
  await advance(page, 3);
  await expect(page.locator(".drawing")).toContainText(/leader, waiting|leader waits|waits for Broker 2/);
  for (const [width, height] of [
    [1280, 720],
    [1366, 650],
    [390, 844],
  ] as const) {
    await page.setViewportSize({ width, height });
    expect(await findViewportProblems(page)).toEqual([]);
    await expectCleanLayout(page);
    expect(await page.locator(".drawing").evaluate(findCrossings)).toEqual([]);
  }
});

/** Runs in the browser. Returns the labels and the stopped brokers that a connection line touches. */
function findCrossings(drawing: Element): string[] {
  const points = [...drawing.querySelectorAll<SVGPathElement>("path:is(.thread, .bracket, .highlight)")].flatMap(
    (path) => Array.from({ length: path.getTotalLength() / 3 }, (_, index) => path.getPointAtLength(3 * index)),
  );
  return [...drawing.querySelectorAll<SVGGraphicsElement>("text, .plate-gone")].flatMap((element) => {
    const { x, y, width, height } = element.getBBox();
    const margin = element.textContent ? -2 : 4;
    const isCrossed = points.some(
      (point) =>
        Math.abs(point.x - x - width / 2) < width / 2 + margin &&
        Math.abs(point.y - y - height / 2) < height / 2 + margin,
    );
    return isCrossed ? [element.textContent || "a stopped broker"] : [];
  });
}

test("Space plays and pauses, except in a text field", async ({ page }) => {
  await page.clock.install();
  await open(page, "explore/cluster?t=1");
  await press(page, "Space");
  await expect(clock(page)).not.toHaveText("1.000 s");
  await press(page, "Space");
  const paused = await clock(page).innerText();
  await press(page, "/");
  await page.getByLabel("Find events").pressSequentially("a b");
  await expect(page.getByLabel("Find events")).toHaveValue("a b");
  await page.clock.runFor(5000);
  await expect(clock(page)).toHaveText(paused);
});

test("stepping follows one record, and stepping back restores each view", async ({ page }) => {
  await open(page, "explore/cluster?t=8");
  const seen = [];
  for (const words of [
    /Orders sends record order-\d+ to Broker/,
    /appends record order-\d+ at offset/,
    /on two of three replicas/,
    /on all three replicas/,
  ]) {
    seen.unshift(await moment(page));
    await press(page, ".");
    await expect(narration(page)).toHaveText(words);
    await expectCleanLayout(page);
  }
  for (const before of seen) {
    await press(page, ",");
    expect(await moment(page)).toEqual(before);
  }
});

test("scrubbing to the same time shows the same view until the seed changes", async ({ page }) => {
  await open(page, "explore/cluster?t=0");
  const line = (await page.getByRole("slider", { name: "Time" }).boundingBox())!;
  const dragTo = async (seconds: number) => {
    await page.mouse.move(line.x + (line.width * seconds) / 60, line.y + 36, { steps: 3 });
    await expect(clock(page)).toHaveText(`${seconds}.000 s`);
    await waitForIdle(page);
    return moment(page);
  };
  await page.mouse.move(line.x + 1, line.y + 36);
  await page.mouse.down();
  const first = await dragTo(5);
  expect((await dragTo(9)).digest).not.toBe(first.digest);
  expect(await dragTo(5)).toEqual(first);
  await page.mouse.up();

  await press(page, "s", "7", "Enter");
  expect((await moment(page)).events).not.toBe(first.events);
  await press(page, "Backspace", "1", "Enter");
  expect(await moment(page)).toEqual(first);
});

test("by keyboard: a leader fails over, the tables match the drawing, and Why? finds the cause", async ({ page }) => {
  await open(page, "explore/cluster?t=2");
  await chooseByKeys(page, "f", "Crash Broker 2");
  await expect(narration(page)).toContainText(/Broker 2 .*crashed/);
  await stepUntil(page, "now sends to Broker 3 for P1");
  await expect(entity(page, "P1 on Broker 3, leader")).toBeVisible();
  await expect(section(page, "Metrics to watch")).toContainText(/UnderReplicatedPartitions\s*0\s→\s4/);
  await expect(page.getByTestId("ledger-lost-acked")).toHaveText("0");

  await reach(page, "Shift+Tab", "Producer Orders");
  await reach(page, "ArrowRight", "Broker 1");
  await reach(page, "ArrowDown", "KRaft controller");
  await press(page, "Enter");
  await expect(section(page, "Selection")).toContainText(/PARTITION_CHANGE_RECORD\s*P1/);
  await expectCleanLayout(page);

  await reach(page, "Tab", "Show");
  await chooseByKeys(page, "Enter", "changes");
  await expectSameInTextMode(page);
  await reach(page, "Tab", "Broker 3 was elected leader of P1");
  await press(page, "Tab", "Enter");
  const happened = section(page, "Events");
  await expect(happened.getByText(/^because the session of Broker 2 timed out/)).toBeVisible();
  await expect(happened.getByText(/^because you .*Broker 2/)).toBeVisible();
  await reach(page, "Tab", "because you");
  await press(page, "Enter");
  await expect(clock(page)).toHaveText("2.000 s");
  await expect(happened.getByText("Broker 3 was elected leader of P1")).toBeVisible();
});

/**
 * Checks that the tables show the same leaders, ISRs, offsets and lag as the drawing. Expects Broker 2 to be out of
 * sync.
 */
async function expectSameInTextMode(page: Page) {
  const said = async (name: string | RegExp) => (await entity(page, name).getAttribute("aria-label"))!.split(", ")[1]!;
  const roles = await Promise.all(
    [1, 2, 3].map((broker) =>
      Promise.all([0, 1, 2].map((p) => said(new RegExp(`^P${p} on Broker ${broker}, .*topic orders`)))),
    ),
  );
  const [records, lag] = [parseInt(await said("P0 of orders")), await said("Group analytics")];
  await press(page, "t");
  await expect(page.locator(".stage svg")).toHaveCount(0);
  const cells = (name: string) =>
    page.getByRole("table", { name: "Topic orders" }).getByRole("row", { name }).getByRole("cell");
  for (const [index, row] of roles.entries()) await expect(cells(`Broker ${index + 1}`)).toContainText(row);
  await expect(cells("Broker 1").first()).toHaveText(`leader, LEO ${records}`);
  await expect(cells("ISR")).toHaveText(["1, 3", "1, 3", "1, 3"]);
  await expect(page.locator("caption", { hasText: "analytics" })).toContainText(lag);
}

test("no message's name covers the record that the narration is about", async ({ page }) => {
  await page.goto("explore");
  await expect(narration(page)).toContainText("sends record");

  // Watches every frame, until the record has been replicated and read.
  const { named, covered } = await page.evaluate(async () => {
    const seen = { named: 0, covered: new Set<string>() };
    const boxesOf = (selector: string) => [...document.querySelectorAll(selector)];
    for (let frame = 0; frame < 2400 && !/ of \w+ fetches /.test(document.querySelector("h1")!.textContent); frame++) {
      await new Promise(requestAnimationFrame);
      const newest = Math.max(...boxesOf(".cell[data-rec]").map((cell) => Number(cell.getAttribute("data-rec"))));
      for (const name of boxesOf(".named .message-name:not([visibility])")) {
        seen.named++;
        const box = name.getBoundingClientRect();
        for (const cell of boxesOf(`.cell[data-rec="${newest}"], .label.now`)) {
          const { left, right, top, bottom } = cell.getBoundingClientRect();
          if (box.left < right && left < box.right && box.top < bottom && top < box.bottom)
            seen.covered.add(name.textContent);
        }
      }
    }
    return { named: seen.named, covered: [...seen.covered] };
  });

  expect(named).toBeGreaterThan(0);
  expect(covered).toEqual([]);
});
