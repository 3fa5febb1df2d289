// Tests for the static site. `cargo xtask site --check` builds the site and runs them.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { gzipSync } from "node:zlib";
import { connectToEngine, SITE, scenarios } from "../site/engine";
import { goTo } from "../src/simulation/connect";
import { OTTLA } from "./harness/node";
import { open, waitForIdle, narration } from "./harness/scene";
import { expect, test as withNode } from "./harness/test";

/** Replaces the node with a minimal static file server, which serves the site uncompressed and under a prefix. */
const test = withNode.extend({
  baseURL: async ({}, use) => {
    const host = spawn("python3", ["-u", "-m", "http.server", "0", "--bind", "127.0.0.1"], {
      cwd: dirname(SITE),
      stdio: ["ignore", "pipe", "ignore"],
    });
    const [line] = await once(createInterface(host.stdout), "line");
    await use(`${/http:[^)]+/.exec(line)?.[0]}${basename(SITE)}/`);
    host.kill();
  },
});

const read = (path: string) => readFileSync(join(SITE, path), "utf8");

test("the engine and all scripts and styles are a download of less than 2 MB from a host that uses gzip", () => {
  const files = readdirSync(join(SITE, "assets")).map((name) => join(SITE, "assets", name));
  const total = (size: (path: string) => number) => files.reduce((sum, path) => sum + size(path), 0);
  const download = total((path) => gzipSync(readFileSync(path)).length);
  console.log(`The assets have ${total((path) => statSync(path).size)} bytes, or ${download} with gzip.`);
  expect(download).toBeLessThan(2_000_000);
});

test("the simulation runs without a node", async ({ page }) => {
  await page.goto("explore");
  const moved = await page.waitForFunction(() => document.querySelector(".flight") && performance.now());
  console.log(`The first record moved after ${Math.round(Number(await moved.jsonValue()))} ms.`);
  await waitForIdle(page);
  console.log(`The engine had caught up after ${await page.evaluate(() => Math.round(performance.now()))} ms.`);
  await expect(narration(page)).toContainText(/Broker \d appends record order/);
});

test("the prerendered snapshot matches the state that the engine reaches", async ({ page, context }) => {
  const shown = () => page.locator("main .drawing, .panel").allTextContents();
  await context.route("**/engine-*", (route) => route.fulfill({ status: 503 }));
  await page.goto("explore");
  await expect(page.getByRole("alert")).toBeVisible();
  await expect(narration(page)).toContainText("Orders sends record order");
  const prerendered = await shown();
  await context.unrouteAll();
  await page.getByRole("button", { name: "Try again" }).click();
  await expect(page.getByRole("alert")).toBeHidden();
  expect(await shown()).toEqual(prerendered);
});

test("the front page draws its log before the engine has loaded, and remembers a click on Send", async ({
  page,
  context,
}) => {
  let load = () => {};
  const isLoaded = new Promise<void>((resolve) => (load = resolve));
  await context.route("**/engine-*", (route) => isLoaded.then(() => route.continue()));
  await page.goto("");
  const shown = page.getByRole("figure", { name: "One log" });
  await expect(shown.getByRole("button", { name: "log, 3 records" })).toBeVisible();
  await shown.getByRole("button", { name: "Send" }).click();
  load();
  await expect(shown.getByRole("button", { name: "log, 4 records" })).toBeVisible();
});

test("scenarios, the guide and the home page can be opened by URL", async ({ page }) => {
  await open(page, "explore/run/broker-crash?variant=acks-1&t=20");
  await expect(page.getByRole("slider", { name: "Time" })).toBeVisible();
  await page.goto("learn/keys");
  await expect(page.locator(".drawing").first()).toBeVisible();
  await page.goto("");
  await expect(narration(page)).toBeVisible();
});

test("every page has its own title and description, and links only to files that exist", () => {
  const pages = readdirSync(SITE, { recursive: true, encoding: "utf8" }).filter(
    (path) =>
      basename(path) === "index.html" && !/^(docs|embed)\/|^(learn|learn\/what-is-kafka|explore)\/index/.test(path),
  );
  for (const pattern of [/og:title" content="([^"]+)/, /og:description" content="([^"]+)/]) {
    const values = pages.map((path) => pattern.exec(read(path))?.[1]);
    expect(values.filter((value, index) => !value || values.indexOf(value) < index)).toEqual([]);
  }
  const links = pages.flatMap((path) => [...read(path).matchAll(/<(?:a|link) [^>]*href="(?!https?:)([^"?#]*)/g)]);
  expect([...new Set(links.map(([, link = ""]) => link))].filter((link) => !existsSync(join(SITE, link)))).toEqual([]);
  for (const slug of scenarios()) expect(pages).toContain(`explore/run/${slug}/index.html`);
});

test.describe("without JavaScript", () => {
  test.use({ javaScriptEnabled: false });

  test("chapters, scenarios and challenges are readable", async ({ page }) => {
    await page.goto("learn/fsync");
    await expect(page.getByText("On how many disks is the record now?")).toBeVisible();
    await page.goto("explore/run/broker-crash");
    await expect(page.getByRole("heading", { level: 1 })).toContainText("Broker crash");
    expect(await page.locator(".transcript").innerText()).toMatch(/elected Broker \d from the ISR/);
    await page.goto("explore/challenges/lose-an-ack");
    expect(await page.locator(".transcript").innerText()).toContain("Goal: An acknowledged record is lost.");
  });
});

test("starting the scripts neither moves nor replaces the prerendered text", async ({ page, context }) => {
  let release = () => {};
  const isReleased = new Promise<void>((resolve) => (release = resolve));
  await context.route("**/page-*.js", (route) => isReleased.then(() => route.continue()));
  await context.route("**/engine-*", () => {});
  await page.goto("learn/keys/", { waitUntil: "domcontentloaded" });
  const paragraphs = await page.locator(".prose > p").elementHandles();
  const appearance = () => Promise.all([page.title(), ...paragraphs.map((paragraph) => paragraph.boundingBox())]);
  const prerendered = await appearance();
  release();
  await expect(async () => {
    await page.getByRole("button", { name: "Dark" }).click();
    await expect(page.locator("html")).toHaveAttribute("data-theme", "dark", { timeout: 500 });
  }).toPass();
  expect(await appearance()).toEqual(prerendered);
});

test("a figure and a scenario run in another site's iframe", async ({ page, context }) => {
  const host = await context.newPage();
  for (const path of ["learn/keys", "explore/run/broker-crash?variant=acks-1"]) {
    await page.goto(path);
    await page.getByRole("button", { name: "Embed" }).first().click();
    await host.setContent(await page.getByRole("dialog", { name: "Embed" }).locator("code").innerText());
    const frame = host.frameLocator("iframe");
    await expect(frame.locator(".drawing").first()).toBeVisible();
    await expect(frame.getByRole("navigation")).toHaveCount(0);
    await expect(frame.locator(".prose > p:visible")).toHaveCount(0);
    await expect(frame.getByRole("link", { name: "Open in ottla" })).toHaveAttribute("href", /^(learn|explore)\//);
  }
});

test("the engine is loaded only where a simulation runs", async ({ page, context }) => {
  const requested: string[] = [];
  context.on("request", (request) => /\/(engine|worker-main)-/.test(request.url()) && requested.push(request.url()));
  for (const path of ["learn/glossary", "explore/legend"]) {
    await page.goto(path);
    await expect(narration(page)).toBeVisible();
  }
  await page.getByRole("button", { name: "Scenarios" }).click();
  await expect(page.getByRole("menuitemradio")).toHaveCount(scenarios().length);
  expect(requested).toEqual([]);
  await page.goto("learn/keys");
  await page.getByRole("figure").first().scrollIntoViewIfNeeded();
  await expect.poll(() => requested.join()).toContain("/engine-");
});

test("an engine load failure is reported and can be retried", async ({ page, context }) => {
  await context.route("**/engine-*", (route) => route.fulfill({ status: 503 }));
  await page.goto("explore/groups");
  await expect(page.getByRole("alert")).toContainText("HTTP status 503");
  await context.unrouteAll();
  await page.getByRole("button", { name: "Try again" }).click();
  await expect(page.locator(".drawing").first()).toBeVisible();
});

test("the WebAssembly and native builds produce the same event digests for 100 seeds", async () => {
  test.setTimeout(30 * 60_000);
  const slugs = scenarios();
  for (let seed = 0; seed < 100; seed++) {
    const { sendRequest } = connectToEngine();
    const scenario = slugs[seed % slugs.length];
    const variants =
      (await sendRequest("catalogue", {})).scenarios.find(({ slug }) => slug === scenario)?.variants ?? [];
    const run = {
      v: 1,
      scenario,
      variant: variants[Math.floor(seed / slugs.length) % variants.length]?.id,
      seed,
    } as const;
    const { spec } = await sendRequest("init", { run });
    const { t_us, seq, digest } = await goTo(sendRequest, {
      t_us: spec.duration_us ?? 60e6,
      stop: [{ kinds: ["scenario.ended"] }],
    });
    const file = test.info().outputPath(`seed-${seed}.json`);
    writeFileSync(file, JSON.stringify({ ...run, t_us, seq, digest }));
    expect(execFileSync(OTTLA, ["sim", "replay", file], { encoding: "utf8" })).toContain(`digest ${digest}`);
  }
});

test("every link and picture of the documentation leads to something on the site", () => {
  const pages = readdirSync(join(SITE, "docs"), { recursive: true, encoding: "utf8" });

  const broken: string[] = [];
  for (const name of pages.filter((name) => name.endsWith(".html"))) {
    const content = /<main>[^]*<\/main>/.exec(read(`docs/${name}`))?.[0] ?? "";
    for (const [, link = ""] of content.matchAll(/ (?:href|src)="(?![a-z]+:)([^"]+)"/g)) {
      const { pathname, hash } = new URL(link, `file:///docs/${name}`);
      const path = pathname.replace(/\/$/, "/index.html");
      if (!existsSync(join(SITE, path)) || (hash && !read(path).includes(`id="${hash.slice(1)}"`)))
        broken.push(`${name}: ${link}`);
    }
  }

  expect(pages.length).toBeGreaterThan(100);
  expect(broken).toEqual([]);
});

test("one search finds the page for a task", async ({ page }) => {
  await page.goto("");
  await page.getByRole("link", { name: "Docs", exact: true }).click();
  await page.getByRole("button", { name: "Toggle Searchbar" }).click();

  for (const [words, path] of Object.entries({
    "connect spring application": "develop/spring",
    "three secured nodes": "operate/grow",
    "replace dead node": "troubleshoot/dead-node",
    "undo deleted topic": "operate/undo",
    "why group lags": "troubleshoot/lag",
  })) {
    await page.getByRole("searchbox").fill("");
    await page.getByRole("searchbox").pressSequentially(words);
    await expect(page.locator("#mdbook-searchresults a").first(), words).toHaveAttribute(
      "href",
      RegExp(`^${path}.html`),
    );
  }
});
