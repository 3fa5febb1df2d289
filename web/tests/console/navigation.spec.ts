import type { Health, Overview, Problem } from "../../src/console/api/schema";
import { expect, expectAccessibleInBothThemes, expectLoaded, follow, rowOf, test } from "../harness/console";
import { expectAccessible } from "../harness/layout";
import { startProxy } from "../harness/proxy";

const TOUR = [
  "Topics",
  "orders",
  "Partitions",
  "Configuration",
  "Consumer groups",
  "billing",
  "Brokers",
  "Schemas",
  "orders-value",
];

const STALLED: Problem = {
  kind: "stalled_groups",
  area: "groups",
  severity: "failing",
  title: "Stalled",
  subjects: [{ type: "group", group: "billing" }],
  sentence: "Group billing does not commit.",
  last_seen_ms_ago: null,
  remedy: [{ text: "Restart its consumers.", command: null }],
  lesson: null,
  effects: [],
};

test("the overview shows health, throughput, lag and brokers", async ({ page }) => {
  await page.goto("./");
  await expect(page.getByText("Healthy", { exact: true })).toBeVisible();
  await expect(rowOf(page, /Up.*free/, "Brokers")).toHaveCount(3);
  await expect(rowOf(page, "billing")).toBeVisible();
  const chart = page.getByRole("figure", { name: "Records per second" });
  await expect(chart).toContainText(/Produced, incl. internal [1-9]/);
  await expect(chart.locator("canvas")).toBeVisible();
  await expect(page.getByRole("figure", { name: "Bytes per second" })).toContainText(/Fetched [1-9]/);
  await expectAccessibleInBothThemes(page);
});

test("the overview leads with a group that needs action, however far abandoned groups are behind", async ({ page }) => {
  // A real group is reported as stalled only after 30 s.
  await page.route("**/console/groups", async (route) => {
    const { items } = (await (await route.fetch()).json()) as { items: { id: string }[] };
    const billing = items.find(({ id }) => id === "billing");
    const old = { ...billing, member_count: 0, lag_records_at_least: 1e6, verdict: "no_members", problem: null };
    const groups = [...Array.from("abcde", (id) => ({ ...old, id })), { ...billing, problem: STALLED.title }];
    await route.fulfill({ json: { items: groups, warnings: [] } });
  });
  await page.route("**/console/overview", async (route) => {
    const overview = (await (await route.fetch()).json()) as Overview;
    const health: Health = { ...overview.health, applications_with_problems: 1, problems: [STALLED] };
    await route.fulfill({ json: { ...overview, health } });
  });
  await page.goto("./");
  await expect(page.getByText("1 application needs attention")).toBeVisible();
  await expect(page.getByRole("link", { name: "Open billing" })).toBeInViewport();
  await expect(rowOf(page, /Stalled|No members/, "Consumer groups").first()).toContainText("billing");
  await follow(page, "All groups");
  await page.getByLabel("Only with problems").check();
  await expect(rowOf(page, /Stalled|No members/)).toHaveText([/billing/]);
  await page.unrouteAll({ behavior: "wait" });
});

test("a pending page, search, preview and change name what they are waiting for", async ({ page }) => {
  await page.route("**/console/delays", (route) => route.fulfill({ json: { causes: ["broker 2 is slow"] } }));
  const notice = page.getByRole("status").filter({ hasText: "Waiting. Broker 2 is slow." });
  const expectNoticeWhilePending = async (path: string, start: () => Promise<unknown>) => {
    let release = () => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route(`**/console/${path}`, (route) => released.then(() => route.continue()), { times: 1 });
    await start();
    await expect(notice).toBeInViewport();
    release();
    await expect(notice).toBeHidden();
  };
  await expectNoticeWhilePending("records/scan", () => page.goto("topics/orders"));
  await expectNoticeWhilePending("topics", () => page.goto("topics"));
  await page.getByRole("button", { name: "Create topic" }).click();
  await expectNoticeWhilePending("topics/create*", () => page.getByRole("dialog").getByLabel("Name").fill("awaited"));
  await expectNoticeWhilePending("topics/create*", () => page.keyboard.press("Enter"));
});

test("the pages are accessible, and work under a proxy prefix", async ({ page, cluster }) => {
  const proxy = await startProxy(cluster.url, "/tools/ottla/");
  await page.goto(`${proxy.url}brokers/1`);
  for (const name of TOUR) {
    await follow(page, name);
    await expectLoaded(page);
    await expectAccessible(page);
  }
  await page.reload();
  await expect(page.getByRole("main")).toContainText("OrderEvent");
  expect(proxy.strays).toEqual([]);
  proxy.stop();
});

test("the pages fit a phone", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto("./");
  for (const name of [
    "Overview",
    ...TOUR,
    "Clients",
    "Events",
    "Transactions",
    "Access and quotas",
    "ACLs",
    "Connect",
  ]) {
    await follow(page, name);
    await expectLoaded(page);
  }
});

test("a lost connection leaves the data on the page until it recovers", async ({ page }) => {
  await page.goto("topics/orders/partitions");
  await expect(rowOf(page, "In sync")).toHaveCount(3);
  await page.context().setOffline(true);
  await expect(page.getByRole("alert")).toContainText(/Connection lost.*Last updated/);
  await expect(rowOf(page, "In sync")).toHaveCount(3);
  await page.context().setOffline(false);
  await expect(page.getByRole("alert")).toBeHidden();
});

test("an empty cluster offers the first steps", async ({ page, node }) => {
  for (const path of ["", "topics"]) {
    await page.goto(node.url + path);
    await expect(page.getByRole("button", { name: "Create topic" })).toBeEnabled();
    await expect(page.getByText("ottla produce orders hi --create")).toBeVisible();
  }

  await page.goto(node.url);
  await expect(page.getByRole("link", { name: "Start with the guide" })).toBeInViewport();
  await page.getByRole("button", { name: "Connect an application" }).click();
  await page.getByLabel("Language").selectOption("Python");
  await expect(page.getByLabel("hello.py")).toContainText(`"bootstrap.servers": "${node.bootstrap}"`);
  await expectAccessible(page);
});

test("a remote visitor of an open cluster gets a read-only console, with the reason", async ({ page }) => {
  await page.setExtraHTTPHeaders({ "X-Forwarded-For": "203.0.113.7" });
  await page.goto("topics/orders/partitions");
  await page.getByRole("button", { name: "Manage" }).click();
  await expect(page.getByRole("menuitem", { name: "Delete topic" })).toBeDisabled();
  await page.keyboard.press("Escape");
  await page.getByText("Read-only", { exact: true }).click();
  await expect(page.getByText("ottla.console.anonymous.access")).toBeVisible();
});

test("groups and subjects whose names look like paths can be opened behind a proxy", async ({ page, cluster }) => {
  const proxy = await startProxy(cluster.url, "/ottla/");
  for (const name of [".", "..", "...", "dc-1/a~1"]) {
    await cluster.ottla(["group", "seek", name, "--create", "--to", "@latest", "--topic", "orders", "--yes"]);
    await cluster.ottla(["schema", "register", "-", "--format", "avro", "--subject", name], '"int"');
    for (const section of ["groups", "schemas"]) {
      await page.goto(proxy.url + section);
      await follow(page, name);
      await page.reload();
      await expect(page.getByRole("heading", { name, exact: true })).toBeVisible();
      await expectLoaded(page);
    }
    await cluster.ottla(["group", "delete", name, "--yes"]);
  }
  proxy.stop();
});
