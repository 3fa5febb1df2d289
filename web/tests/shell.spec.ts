import { scenarios } from "../site/engine";
import { THEMES } from "../src/shell/themes";
import { expectAccessible, expectCleanLayout } from "./harness/layout";
import { startProxy } from "./harness/proxy";
import { choose, clock, open, press, waitForAddress, waitForIdle, narration } from "./harness/scene";
import { expect, test } from "./harness/test";

test("a node forbids other sites to frame its pages", async ({ request }) => {
  for (const path of ["", "learn/keys"])
    expect((await request.get(path)).headers()["content-security-policy"]).toContain("frame-ancestors 'none'");
});

test("every page works under a proxy prefix and makes no requests outside it", async ({ page, node }) => {
  const proxy = await startProxy(node.url, "/tools/ottla/");
  const failed: string[] = [];
  page.on("response", (response) => response.status() >= 400 && failed.push(response.url()));
  await page.goto(proxy.url);
  for (const name of [
    "Explorer",
    "Cluster",
    "Producing",
    "Groups",
    "Offsets",
    "Replication",
    "Transactions",
    "Sandbox",
    "Legend",
    "Challenges",
    "Guide",
    "Console",
  ]) {
    const link = page.getByRole("banner").getByRole("link", { name, exact: true });
    await link.click();
    await expect(link).toHaveAttribute("aria-current");
    await expect(page.locator('main[aria-busy="true"]')).toHaveCount(0);
    await expect(page.getByRole("alert")).toHaveCount(0);
    await expect(narration(page)).not.toContainText("no page");
    const links = await page
      .locator("a[href]")
      .evaluateAll((all) => all.map((link) => new URL(link.getAttribute("href")!, document.baseURI).href));
    expect(links.filter((href) => !href.startsWith(proxy.url) && !href.startsWith("https:"))).toEqual([]);
  }
  await open(page, `${proxy.url}explore?t=0`);
  for (const tour of ["One record", "Walkthrough"]) {
    await page.getByRole("button", { name: "Tours" }).click();
    await page.getByRole("menuitemradio", { name: tour }).click();
    await expect(page.locator("#scenes [aria-current]")).toHaveText(tour);
  }
  await open(page, `${proxy.url}explore?t=0`);
  await choose(page, "Scenarios", "Kafka 101");
  await expect(page).toHaveTitle(/Kafka 101/);
  await waitForIdle(page);
  await press(page, "]");
  await waitForAddress(page);
  await expect(page).toHaveURL(/\/tools\/ottla\/explore\/run\/kafka-101\?.*digest=/);
  const digest = await page.getByTestId("digest").innerText();
  await page.reload();
  await expect(page.getByTestId("digest")).toHaveText(digest);
  expect([...proxy.strays, ...failed]).toEqual([]);
  proxy.stop();
});

test("the first page load is small and includes no simulation code", async ({ page }) => {
  const scripts: Promise<string>[] = [];
  page.on("response", (response) => response.url().endsWith(".js") && scripts.push(response.text()));
  const transferred = async () => {
    const sizes = await page.evaluate(() =>
      performance.getEntries().map((entry) => (entry as PerformanceResourceTiming).transferSize ?? 0),
    );
    return sizes.reduce((sum, size) => sum + size);
  };

  // The drawing of an empty cluster loads after this response. The page must be usable without it.
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route("**/console/sample", (route) => released.then(() => route.continue()), { times: 1 });
  await page.goto("./");
  await expect(page.getByRole("main")).toContainText(/broker/i);
  expect(await transferred()).toBeLessThan(120_000);

  release();
  await expect(page.getByRole("region", { name: "Sample traffic" })).toContainText("KRaft controller");
  expect(await transferred()).toBeLessThan(150_000);
  expect((await Promise.all(scripts)).some((script) => script.includes("api/v1/sim"))).toBe(false);
});

test("every scenario is in exactly one theme", () => {
  expect(THEMES.flatMap(({ slugs }) => slugs).sort()).toEqual(scenarios().sort());
});

test("the scenario menu fits a short window", async ({ page }) => {
  await page.setViewportSize({ width: 1366, height: 650 });
  await page.goto("explore/legend");
  await page.getByRole("button", { name: "Scenarios" }).click();
  const items = page.getByRole("menuitemradio");
  await expect(items).toHaveCount(scenarios().length);
  for (const item of await items.all()) await expect(item).toBeInViewport({ ratio: 0.99 });
  await expectAccessible(page);
});

test("the theme follows the system setting until the user chooses one", async ({ page }) => {
  await page.emulateMedia({ colorScheme: "dark" });
  await page.goto("explore/legend");
  await expect(page.locator("body")).toHaveCSS("background-color", "rgb(20, 22, 26)");
  await page.getByRole("button", { name: "Light" }).click();
  await page.reload();
  await expect(page.getByRole("button", { name: "Dark" })).toBeVisible();
  await expect(page.locator("body")).toHaveCSS("background-color", "rgb(250, 251, 252)");
});

for (const scene of ["cluster", "sandbox"]) {
  test(`the ${scene} is accessible in both themes and has a clean layout at every width`, async ({ page }) => {
    await open(page, `explore/${scene}?t=3&sel=rep:orders/1@2`);
    await choose(page, "Break something", "Crash Broker 2");
    await expectAccessible(page);
    await page.emulateMedia({ colorScheme: "dark" });
    await expect(page.getByRole("button", { name: "Light" })).toBeVisible();
    // Recheck only the color rules, because the theme changes nothing else.
    await expectAccessible(page, ["color-contrast", "link-in-text-block"]);
    for (const width of [1260, 1024, 960, 768, 390, 320]) {
      await page.setViewportSize({ width, height: 844 });
      await expectCleanLayout(page);
    }
  });
}

test("reduced motion disables movement, and values still update", async ({ page }) => {
  await page.addInitScript(() => {
    const animate = Element.prototype.animate;
    Element.prototype.animate = function (frames, timing) {
      if (Object.keys(frames ?? {}).some((property) => property !== "opacity")) document.body.dataset.moved = "yes";
      return animate.call(this, frames, timing);
    };
  });
  await page.emulateMedia({ reducedMotion: "reduce" });
  await open(page, "explore/cluster?t=1");
  const acked = async () => Number(await page.getByTestId("ledger-acked").innerText());
  const before = await acked();
  await press(page, "+", "+", "Space");
  await expect.poll(acked).toBeGreaterThan(before + 5);
  await expect(page.locator("body")).not.toHaveAttribute("data-moved");
  // Dispatch the click directly. A real click could miss, because the growing event log moves the checkbox.
  await page.getByLabel("Reduce motion").dispatchEvent("click");
  await expect(page.locator("body")).toHaveAttribute("data-moved");
});

test("a scenario plays on a phone with the clock visible", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await open(page, "explore/run/kafka-101?t=0");
  await expect(clock(page)).toBeInViewport();
  await choose(page, /^Pace/, "×100");
  await page.getByRole("button", { name: "Play" }).click();
  await expect(page.locator("main[data-ended]")).toBeVisible();
  await waitForIdle(page);
  await expect(clock(page)).toBeInViewport();
  await expectCleanLayout(page);
});
