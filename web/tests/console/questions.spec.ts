// Stages an operator's questions on three processes with real clients. Each answer is two clicks from the Overview.

import type { Page } from "@playwright/test";
import {
  clientOf,
  expect,
  expectAccessibleInBothThemes,
  expectLoaded,
  follow,
  problemOf,
  rowOf,
} from "../harness/console";
import { Kcat } from "../harness/kcat";
import { expectCleanLayout, findViewportProblems } from "../harness/layout";
import { startProcesses, type Node } from "../harness/node";
import { entity, narration } from "../harness/scene";
import { test as base } from "../harness/test";

const HOSTILE_ID = `<img src=x>/../\u202egnp.${"w".repeat(200)}`;

const incident = (page: Page, headline: RegExp) =>
  page
    .locator(".incidents details")
    .filter({ has: page.locator("summary", { hasText: headline }) })
    .first();

const test = base.extend<object, { staged: { first: Node; nodes: Node[]; kcat: Kcat } }>({
  staged: [
    async ({}, use) => {
      const nodes = await startProcesses();
      const [first] = nodes;
      const kcat = new Kcat(first.bootstrap);
      try {
        await startApplications(first, kcat);
        await use({ first, nodes, kcat });
      } finally {
        kcat.stop();
        await Promise.all(nodes.map((node) => node.stop()));
      }
    },
    { scope: "worker" },
  ],
  baseURL: ({ staged }, use) => use(staged.first.url),
  viewport: { width: 1280, height: 720 },
});

async function startApplications(first: Node, kcat: Kcat) {
  const ottla = (command: string) => first.ottla(command.split(" "));
  const admin = clientOf(first).admin();
  const replicaAssignment = ["123", "231", "312"].map((ids, partition) => ({
    partition,
    replicas: Array.from(ids, Number),
  }));
  await admin.createTopics({ topics: [{ topic: "orders", replicaAssignment }], waitForLeaders: false });
  await admin.disconnect();
  for (const topic of ["abandoned -p 6", "avatars -c max.message.bytes=1000", "imports"])
    await ottla(`topic create ${topic} -r 3`);
  await ottla("quota set --client-id importer --produce 1KiB");
  kcat.produce("checkout", "-t orders -X enable.idempotence=true", 20_000);
  kcat.produce("web", "-t orders -X acks=1 -z gzip", 500);
  kcat.produce(HOSTILE_ID, "-t orders", 500);
  kcat.produce("importer", "-t imports", 500);
  kcat.produce("uploader", "-t avatars", 2000);
  kcat.start("invoicer", "-G billing orders");
  kcat.start("tail", "-C -t orders -o end");
}

// The tests run in order, because a later one kills a node.
test.describe.configure({ mode: "default" });
test.beforeEach(({ page }) => page.goto("./"));

test("who writes to a topic, who reads it, and is it still used?", async ({ page }) => {
  await follow(page, "Topics");
  await rowOf(page, "orders").getByRole("link", { name: "Clients" }).click();
  await expect(rowOf(page, "checkout", "Producers").getByRole("cell")).toContainText([
    /KiB\/s/,
    /^all$/,
    /^on$/,
    "none",
  ]);
  await expect(rowOf(page, "web", "Producers").getByRole("cell")).toContainText([/^1$/, "off", "gzip"]);
  await expect(rowOf(page, "invoicer", "Consumers")).toContainText("billing");
  await expect(rowOf(page, "tail", "Consumers")).toContainText("No group");
  await expect(rowOf(page, "importer")).toBeHidden();
  await expectAccessibleInBothThemes(page);

  await page.goto("topics/abandoned/clients");
  await expect(page.getByRole("main")).toContainText(/No write seen. No fetch seen.*remember no use before/);
  await page.goto("groups/billing/clients");
  await expect(rowOf(page, "librdkafka")).toHaveText([/invoicer/]);
});

test("which client causes the load, is throttled, or uses which library?", async ({ page }) => {
  await follow(page, "Clients");
  await page.getByRole("button", { name: "Produces" }).click();
  await expect(page.getByRole("row").nth(1)).toContainText(/checkout.*librdkafka \d+\.\d+/);
  await expect(rowOf(page, "Throttled")).toHaveText([/importer/]);
  await expectAccessibleInBothThemes(page);
});

test("whose records are rejected, even after that client has left?", async ({ page, staged }) => {
  await follow(page, "Clients");
  await expect(rowOf(page, "Records rejected")).toHaveText([/uploader.*avatars/]);
  await expect(problemOf(page, '"uploader"')).toContainText("topic avatars are rejected with MESSAGE_TOO_LARGE.");
  await follow(page, "uploader");
  staged.kcat.stop(["uploader"]);
  await expect(page.getByRole("main")).toContainText(/Connections0 left/);
  await expect(rowOf(page, "MESSAGE_TOO_LARGE", "Recent errors")).toContainText(/avatars.*Produce/);
  await expectAccessibleInBothThemes(page);
});

test("a client's mistake links to the figure that explains it", async ({ page }) => {
  await follow(page, "Clients");
  await follow(page, "web");
  await problemOf(page, "acks=1").getByRole("link", { name: "Learn more" }).click();
  await page.waitForURL(/learn\/.*#/);
  await expect(page.locator(`figure${new URL(page.url()).hash}`)).toBeInViewport({ ratio: 0.9 });
});

test("a hostile client id is shown as text", async ({ page }) => {
  await follow(page, "Clients");
  await page.getByRole("link", { name: "<img src=x>" }).click();
  await page.reload();
  await expect(page.getByRole("heading", { level: 1 })).toContainText("<img src=x>/../");
  await expect(rowOf(page, "orders", "Writes")).toBeVisible();
  await expect(page.getByRole("main")).not.toContainText("\u202e");
  await expectLoaded(page);
});

test("who changed this config?", async ({ page, staged }) => {
  await staged.first.ottla("config set --topic imports segment.ms=7200000 -X client.id=deploy-job".split(" "));
  await follow(page, "Events");
  const change = incident(page, /segment\.ms/);
  await change.click();
  await expect(change).toContainText(/by User:ANONYMOUS \(deploy-job at /);
  await expectAccessibleInBothThemes(page);

  await page.getByLabel("Search events").fill("deploy-job");
  await expect(page.locator(".incidents summary")).toHaveText([/imports/]);
  await page.getByLabel("Period").selectOption("Between");
  await page.getByLabel("From").fill("2001-01-01 03:00");
  await page.getByLabel("To", { exact: true }).fill("2001-01-01 04:00");
  await expect(page.getByText("No events found")).toBeVisible();
});

test("Topology starts with the busiest topic, its clients and their traffic", async ({ page }) => {
  await follow(page, "Topology");
  await expect(entity(page, /^Topic /).first()).toContainText("orders");
  await expect(entity(page, "Group billing")).toBeVisible();
  await expect(entity(page, "tail reads orders without a group")).toBeVisible();
  await expect(page.locator(".flight").first()).toBeAttached();
  await entity(page, "Producer checkout, acks=all, idempotent").click();
  await expect(page.getByRole("region", { name: "Selection" })).toContainText(/Writes orders.*KiB\/s/);
  await expectCleanLayout(page);
  // The links to the guide follow below the window.
  expect(await findViewportProblems(page)).toEqual(["The page scrolls"]);
  await expectAccessibleInBothThemes(page);
});

test("what happened when a node was killed, why, and what did the cluster look like before?", async ({
  page,
  staged,
}) => {
  await page.goto("topology?show=topic:orders");
  await expect(entity(page, "P2 on Broker 3, leader")).toBeVisible();
  const before_ms = Date.now();
  await staged.nodes[2]?.stop();
  await follow(page, "Overview");
  const failure = incident(page, /node 3.*leader election/);
  await failure.click();
  const election = failure.getByRole("listitem").filter({ hasText: "orders" }).filter({ hasText: /lead/ });
  await election.getByRole("button", { name: "Why?" }).click();
  await expect(failure.locator(".because").nth(1)).toContainText(/because .*Broker 3/i);

  await failure.getByRole("link", { name: "Show in Topology" }).click();
  const drawn = (name: string) => page.getByRole("img", { name });
  await expect(narration(page)).toContainText(/This was your cluster at.*node 3/);
  await expect(drawn("Broker 3, fenced")).toBeVisible();
  await expect(drawn("P2 on Broker 1, leader, topic orders")).toBeVisible();
  await page.getByRole("slider", { name: "Time" }).press("Home");
  await expect(drawn("Topic orders")).toBeHidden();

  await page.goto(`topology?at=${before_ms}`);
  await expect(drawn("P2 on Broker 3, leader, topic orders")).toBeVisible();
  await expect(drawn("P0 on Broker 3, follower, topic orders")).toBeVisible();
  const ofNow = /checkout|billing|records|LEO|watermark|epoch/;
  await expect(page.locator(".stage")).not.toContainText(ofNow);
  await page.getByRole("button", { name: "Show as text" }).click();
  await expect(page.locator(".tables")).not.toContainText(ofNow);
  await page.getByRole("button", { name: "Back to live" }).click();
  await expect(narration(page)).toContainText("Broker 3 is down.");
  await expect(rowOf(page, "checkout", "Clients")).toContainText("Writes orders");
});

test("a guessed cause and missing events are marked", async ({ page }) => {
  const time_ms = Date.now() - 1000;
  const common = { time_ms, on: "broker:1", level: "info", d: {}, by: null };
  const events = [
    { ...common, id: "a", text: "The disk stalled", cause: null },
    { ...common, id: "b", text: "The ISR shrank", cause: { id: "a", is_guess: true } },
  ];
  const incidents = [{ ...events[0], started_at_ms: time_ms, ended_at_ms: time_ms, category: "node", events }];
  const json = { is_available: true, incidents, gaps: [{ category: "node", before_ms: time_ms }], warnings: [] };
  await page.route("**/console/events*", (route) => route.fulfill({ json }));
  await page.goto("events");
  await incident(page, /stalled/).click();
  await page.getByRole("button", { name: "Why?" }).click();
  await expect(page.getByText("probably because the disk stalled (a guess).")).toBeVisible();
  await expect(page.getByText(/Events of nodes before .* may be missing/)).toBeVisible();
  await page.goto(`topology?at=${time_ms - 1}`);
  await expect(page.getByText("The drawing may be inaccurate. Events of nodes")).toBeVisible();
});

test("the pages say so if the brokers report neither clients nor events", async ({ page }) => {
  const json = { is_available: false, items: [], incidents: [], gaps: [], warnings: [] };
  await page.route(/console\/(clients|events)/, (route) => route.fulfill({ json }));
  for (const path of ["clients", "events", "topics/orders/clients"]) {
    await page.goto(path);
    await expect(page.getByRole("main")).toContainText(/Not available on this cluster.*On Apache Kafka/);
  }
});
