import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import type { Spec } from "../src/contract";
import { stepLink, SCENARIO_STEPS } from "../src/guide/scenario-steps";
import { CHAPTERS } from "../src/pages/learn/chapters";
import { TERMS } from "../src/text/terms";
import { caption, captionsOf, chooseIn, figure, showStep, steps } from "./harness/figure";
import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { open, narration } from "./harness/scene";
import { expect, test } from "./harness/test";

type Slug = (typeof CHAPTERS)[number]["slug"];

/** For each single-figure chapter, the patterns that the figure's captions must match. */
const CLAIMS = {
  topics: /offset 5 in P2.*lower offset 2 in P1/,
  keys: /maps to P2.*maps to P0.*appended to P2, after the first/,
  replication: /above the high watermark.*high watermark advances/,
  "broker-crash": /no heartbeat for 9 s.*elects Broker 2 from the ISR.*records lost: 0/,
  groups: /C2 joins and is assigned P2\./,
  offsets: /falls to 4.*still 4.*committed offset, 3.*processed 2 records twice.*lag is 0/,
  rebalancing: /C2 now owns P2/,
  retention: /starts at offset 3.*resets its position to 6/,
  records: /added the time.*assigned its offset/,
  compaction: /removed Oslo.*deletes bob.*tombstone too. 4 records remain/,
  bootstrap: /straight to Broker 3.*record for P1 waits.*send times out/,
  speed: /=5,.*carried 1 record .*=500,.*carried 1\d records/,
} satisfies Partial<Record<Slug, RegExp>>;

type FigureClaims = [name: string, byDefault: RegExp, bySetting?: Record<string, RegExp>];

/** For each multi-figure chapter, the expected caption patterns for each value of a figure's setting. */
const FIGURES: Record<Exclude<Slug, keyof typeof CLAIMS | "what-is-kafka" | "glossary">, FigureClaims[]> = {
  fsync: [["A power loss", /on no disk.*Nothing is lost.*lost: 4/, { true: /all three disks.*lost: 0/ }]],
  reassignment: [
    ["A replica moves", /stays empty.*keeps Broker 2.*replica is removed/],
    ["Leadership returns", /leads nothing.*returns P0/],
  ],
  "exactly-once": [
    ["A retry after a lost ack", /contains the record twice/, { true: /without appending it again/ }],
    [
      "A transaction commits",
      /read neither.*4 orders, billing has read 4/,
      { read_uncommitted: /read both.*has read 6/ },
    ],
    ["A side effect", /read 2 invoices, but 2 emails were sent twice/],
  ],
  schemas: [
    ["The producer is upgraded", /registry rejects it/, { BACKWARD: /cannot deserialize/ }],
    [
      "A poison pill",
      /failed [2-9] times.*lag is 4/,
      { "skips it": /has skipped/, "dead-letters it": /to orders-dlq/ },
    ],
  ],
  "connect-and-streams": [
    ["A source connector restarts", /sends [2-9] rows again.*a second time/, { upserts: /[2-9] rows again.*harmless/ }],
    ["A pipeline", /open transaction.*transaction commits/],
  ],
  misconceptions: [
    ["acks=all with an ISR of one", /no other replica has it.*lost: [1-9]/, { 2: /NOT_ENOUGH_REPLICAS.*lost: 0/ }],
    ["Fetching from followers", /from the leader too/, { east: /from Broker 3/ }],
    ["Unclean leader election", /offline.*No record was lost/, { true: /lost: 3.*truncates 3 records/ }],
    ["The cost of a rebalance", /process nothing/, { "cooperative-sticky": /keep their partitions/ }],
  ],
};

test.describe("on a phone", () => {
  test.use({ viewport: { width: 390, height: 844 } });

  test("each chapter's figure supports its text and has a clean layout at every step", async ({ page }) => {
    test.slow();
    for (const [slug, claim] of Object.entries(CLAIMS)) {
      await test.step(slug, async () => {
        await page.goto(`learn/${slug}`);
        expect(await captionsOf(await figure(page))).toMatch(claim);
      });
    }
  });

  for (const [slug, figures] of Object.entries(FIGURES)) {
    test(`the figures of ${slug} support their text with every setting`, async ({ page }) => {
      await page.goto(`learn/${slug}`);
      for (const [name, byDefault, bySetting = {}] of figures) {
        const shown = await figure(page, name);
        expect(await captionsOf(shown)).toMatch(byDefault);
        for (const [value, claim] of Object.entries(bySetting)) {
          await chooseIn(shown, value);
          expect(await captionsOf(shown)).toMatch(claim);
        }
      }
    });
  }

  test("the glossary lists every term", async ({ page }) => {
    await page.goto("learn/glossary");
    await expect(page.locator("dt")).toHaveCount(TERMS.length);
    await expectCleanLayout(page);
  });

  test("the legend has a clean layout and is accessible", async ({ page }) => {
    await page.goto("explore/legend");
    await expect(page.getByRole("heading", { name: "High watermark" })).toBeVisible();
    await expectCleanLayout(page);
    await expectAccessible(page);
  });
});

test("the reader can move a replica, delete a key and cut the power in the figures", async ({ page }) => {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.goto("learn/reassignment");
  let shown = await figure(page, "A replica moves");
  await shown.getByRole("button", { name: "Move P1 from Broker 3 to Broker 4" }).click();
  await expect(shown.getByRole("button", { name: "Broker 4, leads 0, P1 follower" })).toBeVisible();
  await page.goto("learn/compaction");
  shown = await figure(page);
  await shown.getByRole("button", { name: "Delete the key" }).click();
  await expect(shown.getByRole("group", { name: "billing’s table" })).toContainText("cy deleted");
  await page.goto("learn/fsync");
  shown = await figure(page);
  await shown.getByRole("switch", { name: "Power of Broker 2" }).click();
  await expect(shown.getByRole("button", { name: "Broker 2, power lost, only in memory: 0 records" })).toBeVisible();
  await expectAccessible(page);
});

test("each chapter asks for a prediction, and answers it with one of its choices", async ({ page }) => {
  test.slow();
  await page.emulateMedia({ reducedMotion: "reduce" });
  for (const { slug } of CHAPTERS.filter(({ slug }) => slug !== "glossary")) {
    await test.step(slug, async () => {
      await page.goto(`learn/${slug}`);
      const name = await page.locator("figure:has(.prediction)").getAttribute("aria-label");
      const shown = await figure(page, name!);
      const verdict = shown.locator(".prediction").getByRole("status");

      await shown.getByRole("button", { name: "Guess" }).click();
      await shown.getByRole("menuitem").first().waitFor();
      const choices = await shown.getByRole("menuitem").locator("span").allInnerTexts();
      await shown.getByRole("menuitem").first().click();
      await steps(shown).dispatchEvent("keydown", { key: "Home" });
      await expect(verdict).toBeEmpty();

      await steps(shown).dispatchEvent("keydown", { key: "End" });
      await expect(verdict).not.toBeEmpty();
      const verdicts = ["That is right.", ...choices.slice(1).map((choice) => `The outcome: ${choice}.`)];
      expect(verdicts).toContain(await verdict.innerText());
    });
  }
});

test("only visible figures start a simulation", async ({ page }) => {
  const simulations = countSimulations(page);
  await page.goto("learn/misconceptions");
  await figure(page, "acks=all with an ISR of one");
  await expect.poll(() => simulations).toEqual({ opened: 1, closed: 1 });
});

test("a figure plays automatically and responds to the keyboard", async ({ page }) => {
  await page.emulateMedia({ colorScheme: "dark" });
  await page.goto("learn/replication");
  const shown = await figure(page);
  await expect(shown.locator(".prediction")).toHaveClass(/is-due/);
  await expect(caption(shown)).toContainText("The leader appends a record");
  await page.keyboard.press("Space");
  await expect(shown.getByRole("button", { name: "Pause" })).toBeVisible();
  await page.keyboard.press("Space");
  await expect(shown.getByRole("button", { name: "Play" })).toBeVisible();
  await steps(shown).focus();
  for (const key of ["Home", "ArrowRight", "ArrowRight"]) await page.keyboard.press(key);
  await expect(caption(shown)).toContainText("One follower has replicated");
  await page.locator("dfn", { hasText: "high watermark" }).focus();
  await expect(shown.locator(".now")).toContainText(["High watermark"]);
  await expectAccessible(page);
  await shown.getByRole("switch", { name: "Power of Broker 3" }).click();
  await expect(caption(shown)).toContainText("Broker 3 has crashed");
});

test("the reader can take over a figure at a step, reset it, and open its run", async ({ page }) => {
  const simulations = countSimulations(page);
  await page.goto("learn/keys");
  const shown = await figure(page);
  await showStep(shown, 0);
  await shown.getByLabel("Key", { exact: true }).fill("user-42");
  await page.keyboard.press("Enter");
  await expect(caption(shown)).toContainText(/You sent “user-42”\. Broker 2 appended it to P1 at offset \d\. The ack/);
  await page.getByRole("link", { name: "Next" }).scrollIntoViewIfNeeded();
  await expect.poll(() => simulations).toEqual({ opened: 2, closed: 2 });

  await shown.getByRole("button", { name: "Pause" }).click();
  await shown.getByRole("button", { name: "Open in the explorer" }).click();
  await expect(page.getByRole("region", { name: "Events" })).toContainText("user-42");
  await page.goBack();
  await (await figure(page)).getByRole("button", { name: "Send" }).click();
  await expect(caption(shown)).toContainText("You sent");
  await shown.getByRole("button", { name: "Reset" }).click();
  await expect(caption(shown)).toContainText("The producer sends a record with the key “ann”");
});

test("a figure shows an error when its simulation cannot start, and can retry", async ({ page }) => {
  let isFull = true;
  await page.routeWebSocket(/sim$/, (socket) =>
    isFull ? socket.close({ code: 1013, reason: "No room." }) : socket.connectToServer(),
  );
  await page.goto("learn/topics");
  const shown = await figure(page);
  await expect(shown.getByRole("alert")).toContainText("This figure cannot run. No room.");
  isFull = false;
  await shown.getByRole("button", { name: "Try again" }).click();
  await expect(shown.getByLabel("P0 on Broker 1, 4 records").first()).toBeVisible();
});

// This test need not check that every step is reachable: the Rust tests already play each variant to its end.
test("every link from the guide names an existing scenario step, and opens at that step", async ({ page }) => {
  for (const place of Object.values(SCENARIO_STEPS)) {
    const { steps = [], variants = [] } = JSON.parse(
      readFileSync(`../crates/apps/explorer/scenarios/${place[0]}.json`, "utf8"),
    ) as Spec;
    const [, id, variant = variants[0]?.id ?? ""] = place;
    expect(["", ...variants.map(({ id }) => id)], stepLink(place)).toContain(variant);
    expect(
      steps.filter(({ text, only }) => text && (only?.includes(variant) ?? true)).map(({ id }) => id),
      stepLink(place),
    ).toContain(id);
  }
  // A link with `t` opens paused.
  await open(page, `${stepLink(SCENARIO_STEPS.compaction)}&t=0`);
  await expect(narration(page)).toContainText("six records, but only three keys");
});

function countSimulations(page: Page) {
  const simulations = { opened: 0, closed: 0 };
  page.on("websocket", (socket) => {
    simulations.opened++;
    socket.on("close", () => simulations.closed++);
  });
  return simulations;
}
