import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { CLUSTER_SPEC } from "../src/cluster/spec";
import { expectCleanLayout } from "./harness/layout";
import { OTTLA } from "./harness/node";
import {
  advance,
  choose,
  clock,
  fragment,
  moment,
  open,
  press,
  section,
  narration,
  entity,
  waitForAddress,
} from "./harness/scene";
import { expect, test } from "./harness/test";

/** Exports with the given menu item and returns the path of the downloaded file. */
async function exported(page: Page, item: string): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), choose(page, "Export", item)]);
  return download.path();
}

test("links and run files restore the position, and a run can be exported as a test, an image or events", async ({
  page,
  browser,
}) => {
  await open(page, "explore/cluster?t=0");
  await press(page, ".", ".");
  await choose(page, "Break something", "Crash Broker 2");
  await advance(page, 2);
  await entity(page, "P1 on Broker 2").click();
  await press(page, "l");
  await expect(page.getByRole("status")).toContainText("the link to this moment");
  await waitForAddress(page);
  // Wait for the selection to appear in the URL. Waiting for the digest is not enough: selecting does not change it.
  await expect(page).toHaveURL(/sel=/);
  const shared = await moment(page);

  const other = await browser.newPage();
  await open(other, page.url());
  await expect.poll(() => moment(other)).toEqual(shared);
  await expect(section(other, "Selection").getByRole("heading", { level: 2 })).toHaveText("P1 on Broker 2");
  await other.close();

  const file = await exported(page, "Run file");
  await open(page, "explore/cluster?t=0");
  await page.getByLabel("Run file").setInputFiles(file);
  await expect.poll(() => moment(page)).toEqual(shared);

  expect(execFileSync(OTTLA, ["sim", "check", await exported(page, "Test")], { encoding: "utf8" })).toContain(
    "1 checked, 0 failed",
  );
  expect(readFileSync(await exported(page, "Picture"), "utf8")).toMatch(
    /^<svg xmlns.*<text [^>]*fill="rgb[^>]*>Broker 2</,
  );
  await advance(page, 30);
  const lines = readFileSync(await exported(page, "Events"), "utf8")
    .trimEnd()
    .split("\n");
  const [first, last] = [lines[0], lines.at(-1)].map((line) => JSON.parse(line!));
  expect(lines.length, "the export must span several events requests").toBeGreaterThan(2000);
  expect([first.kind, last.seq - first.seq + 1]).toEqual(["run.began", lines.length]);
});

test("reload and Back restore a changed sandbox, and Start over resets it", async ({ page }) => {
  await open(page, "explore/sandbox?t=1");
  // Cover both kinds of change: a new replication factor replaces the run's spec, and a fault adds a command.
  await choose(page, /^Replication factor/, "2");
  await advance(page, 1);
  await choose(page, "Break something", "Crash Broker 2");
  await advance(page, 1);
  await waitForAddress(page);
  const changed = await moment(page);

  await page.reload();
  await expect.poll(() => moment(page)).toEqual(changed);
  await page.getByRole("link", { name: "Legend" }).click();
  await expect(page).toHaveTitle(/Legend/);
  await page.goBack();
  await expect.poll(() => moment(page)).toEqual(changed);

  await page.getByRole("link", { name: "Start over" }).click();
  await expect(entity(page, /^P0 on Broker/)).toHaveCount(3);
});

test("playback resumes where it left off after a reload, but not after Start over", async ({ page }) => {
  const seconds = async () => parseFloat(await clock(page).innerText());
  await open(page, "explore/sandbox?t=40");
  await choose(page, /^Pace/, "×0.1");
  await page.getByRole("button", { name: "Play" }).click();
  await expect(page).toHaveURL(/sandbox$/);
  await page.reload();
  await expect(page.getByRole("button", { name: "Pause" })).toBeVisible();
  expect(await seconds()).toBeGreaterThanOrEqual(40);
  await page.getByRole("link", { name: "Start over" }).press("Enter");
  await expect(page.getByRole("button", { name: "Pace: auto" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Pause" })).toBeVisible();
  expect(await seconds()).toBeLessThan(40);
});

test("an evicted simulation is restored with the same digest", async ({ page }) => {
  await open(page, "explore/cluster?t=1");
  await choose(page, "Break something", "Crash Broker 2");
  await advance(page, 1);
  const before = await moment(page);
  // Open simulations until the node evicts one of them. The node evicts the least recently used simulation first, so by
  // then it has also evicted the page's simulation.
  await page.evaluate(async () => {
    const sockets: WebSocket[] = [];
    while (sockets.every((socket) => socket.readyState === WebSocket.OPEN)) {
      const socket = new WebSocket(new URL("api/v1/sim", document.baseURI));
      sockets.push(socket);
      socket.onopen = () => socket.send(JSON.stringify({ id: 1, op: "catalogue" }));
      await new Promise((done) => (socket.onmessage = socket.onclose = done));
    }
    sockets.forEach((socket) => socket.close());
  });
  await press(page, ".");
  await expect(page.getByRole("status")).toHaveText(
    "The idle simulation was closed, and has been restored at 2.000 s.",
  );
  await press(page, ",");
  expect(await moment(page)).toEqual(before);
});

test("a lost connection keeps the view, and Try again resumes the run", async ({ page }) => {
  let cut = async () => {};
  await page.routeWebSocket(/sim$/, (socket) => {
    socket.connectToServer();
    cut = () => socket.close();
  });
  await open(page, "explore/cluster?t=1");
  const before = await moment(page);
  await cut();
  await press(page, ".");
  await expect(page.getByRole("alert")).toContainText("The node is not responding.");
  expect(await moment(page)).toEqual(before);
  await page.getByText("Try again").click();
  await expect(page.getByRole("alert")).toHaveCount(0);
  await advance(page, 1);
  await expect(clock(page)).toHaveText("2.000 s");
});

test("tampered, truncated and oversized links are rejected with a message", async ({ page }) => {
  const links: [string, RegExp][] = [
    ["cluster?t=1&digest=0123456789abcdef", /does not match this run’s digest/],
    ["cluster?t=soon", /“t” must be a non-negative number/],
    ["cluster?t=99999999", /A run lasts at most/],
    [`sandbox?t=1${fragment({ spec: CLUSTER_SPEC }).slice(0, -20)}`, /truncated or corrupt/],
    [`sandbox?t=2${fragment({ spec: { ...CLUSTER_SPEC, name: "x".repeat(20_000_000) } })}`, /limit of 256 KB/],
    [`sandbox?t=3${fragment({ spec: { ...CLUSTER_SPEC, cluster: { brokers: 1_000_000 } } })}`, /brokers/],
    ["run/nothing", /scenario/],
  ];
  for (const [link, sentence] of links) {
    await open(page, `explore/${link}`);
    await expect(narration(page)).toHaveText("This run could not be opened.");
    await expect(page.getByRole("alert")).toContainText(sentence);
  }
  const unset = { type: "set", target: "topic:orders", key: "retention.ms", value: null } as const;
  await open(page, `explore/sandbox?t=0&vs=nothing${fragment({ commands: [{ at_us: 0, cmd: unset }] })}`);
  await expect(page.getByRole("status").first()).toHaveText("The run to compare with does not exist.");
});

test("an invalid run file is rejected and the current run continues", async ({ page }) => {
  await open(page, "explore/cluster?t=1");
  const before = await moment(page);
  const lie = JSON.stringify({ v: 1, spec: CLUSTER_SPEC, seed: 9, t_us: 5, digest: before.digest });
  for (const [text, sentence] of [
    [lie.slice(0, 50), "not valid JSON"],
    ["null", "not a run"],
    [" ".repeat(300_000), "larger than"],
    [lie, "does not match"],
  ] as const) {
    await page
      .getByLabel("Run file")
      .setInputFiles({ name: "run.json", mimeType: "application/json", buffer: Buffer.from(text) });
    await expect(page.getByRole("alert")).toContainText(sentence);
  }
  await press(page, ".", ",");
  expect(await moment(page)).toEqual(before);
});

test("markup in a key is escaped, and inline scripts are blocked", async ({ page, browser }) => {
  const key = "<img src=x onerror=a()>\x01";
  await open(
    page,
    `explore/sandbox?t=1${fragment({ commands: [{ at_us: 1_000_000, cmd: { type: "send", prod: "Orders", key } }] })}`,
  );
  await press(page, ".", ".");
  await expect(narration(page)).toContainText(key);
  await expect(page.locator("img")).toHaveCount(0);
  await expectCleanLayout(page);
  expect(readFileSync(await exported(page, "Picture"), "utf8")).toContain("&lt;img src=x onerror=a()&gt;\ufffd");

  const victim = await browser.newPage();
  await victim.goto("explore/legend");
  await victim.evaluate(() =>
    document.head.append(Object.assign(document.createElement("script"), { text: "window.name = 'taken'" })),
  );
  expect(await victim.evaluate(() => window.name)).toBe("");
  await victim.close();
});
