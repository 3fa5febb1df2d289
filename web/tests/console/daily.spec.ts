// The tasks of daily work, each in a few clicks.
import { applyChange, clientOf, expect, expectLoaded, follow, rowOf, test } from "../harness/console";
import { expectAccessible } from "../harness/layout";
import { startNode, type Node } from "../harness/node";

const HOUR_MS = 3_600_000;

/** Creates a topic with one partition, and writes records with these keys, values and timestamps. */
async function write(cluster: Node, topic: string, records: [string, string, number][], ...flags: string[]) {
  await cluster.ottla(["topic", "create", topic, "-p", "1", ...flags]);
  const producer = clientOf(cluster).producer();
  await producer.connect();
  const messages = records.map(([key, value, time_ms]) => ({ key, value, timestamp: String(time_ms) }));
  await producer.send({ topic, messages });
  await producer.disconnect();
}

test("a topic opens with the age of its records, and says why expired ones are still there", async ({
  page,
  cluster,
}) => {
  const now_ms = Date.now();
  await write(
    cluster,
    "aging",
    [
      ["a", "old", now_ms - 3 * HOUR_MS],
      ["b", "new", now_ms],
    ],
    "-c",
    "retention.ms=1h",
  );
  await cluster.ottla(["topic", "create", "aging-unused", "-p", "1"]);

  await page.goto("topics?q=aging&sort=Last+write");
  await expect(rowOf(page, "aging")).toHaveText([/aging-unused.*no records/, /aging.*(ago|just now)/]);

  await follow(page, "aging");
  const summary = page.getByRole("region", { name: "Summary" });
  // Both records are in one batch, and segment.ms counts from the first batch's newest timestamp.
  await expect(summary).toContainText(/Records, at most2Oldest record3 h ago.*Next deletionin .+ to 7 d/);
  await expect(summary).toContainText("brokers delete only whole segments");
});

test("records are read for a period, by latest value, and one after the other", async ({ page, cluster }) => {
  const start_ms = Math.floor(Date.now() / 1000) * 1000 - HOUR_MS;
  await write(
    cluster,
    "prices",
    Array.from({ length: 300 }, (_, n) => [`item-${n % 3}`, `price-${n}`, start_ms + n * 1000]),
  );
  const value = page.getByRole("region", { name: "Value" });

  await page.goto(`topics/prices/records?from=time&at=${start_ms + 10_000}`);
  await page.getByLabel("Until").fill(new Date(start_ms + 12_000).toISOString());
  await page.getByRole("button", { name: "Search" }).click();
  await expect(rowOf(page, "price-")).toHaveText([/price-10/, /price-11/]);

  await page.getByLabel("From").selectOption("Latest per key");
  await expect(rowOf(page, "price-")).toHaveText([/price-299/, /price-298/, /price-297/]);
  await expect(page.getByRole("button", { name: "Send again" })).toBeDisabled();

  await page.getByLabel("From").selectOption("Oldest");
  await page.getByRole("button", { name: "Continue" }).click();
  await expect(page.locator(".scan-progress")).toContainText("Found 200 records");
  await page.getByRole("cell", { name: "price-1", exact: true }).click();
  await expect(value).toContainText("price-1");
  await expectAccessible(page);

  for (let step = 0; step < 40; step++) await page.keyboard.press("ArrowDown");
  await page.keyboard.press("ArrowUp");
  await expect(value).toContainText("price-40");
  await expect(value).toBeInViewport();
  await page.keyboard.press("Escape");
  await expect(value).toBeHidden();

  await page.setViewportSize({ width: 390, height: 844 });
  await expect(page.getByRole("columnheader")).toHaveText(["Key", "Value"]);
});

test("a group takes over the offsets of another", async ({ page, cluster }) => {
  await write(
    cluster,
    "copied",
    ["a", "b", "c"].map((key) => [key, key, Date.now()]),
  );
  await cluster.ottla("group seek blue --create --offsets copied-0=2 --yes".split(" "));
  await cluster.ottla("group seek green --create --offsets copied-0=0 --yes".split(" "));

  await page.goto("groups/green");
  await page.getByRole("button", { name: "Reset offsets" }).click();
  await page.getByLabel("Reset to").selectOption("Another group's offsets");
  await page.getByLabel("Group", { exact: true }).fill("blue");
  await expect(page.getByRole("dialog")).toContainText("ottla group seek green --to-group blue");
  await applyChange(page, "Reset offsets", "green");

  const admin = clientOf(cluster).admin();
  expect(await admin.fetchOffsets({ groupId: "green" })).toMatchObject([{ partitions: [{ offset: "2" }] }]);
  await admin.disconnect();
});

test("a quota is added, changed and deleted", async ({ page, cluster }) => {
  const dialog = page.getByRole("dialog");
  await page.goto("./");
  await follow(page, "Access and quotas");
  await follow(page, "Quotas");

  await page.getByRole("button", { name: "Add quota" }).click();
  await dialog.getByLabel("User name").fill("alice");
  await dialog.getByLabel("Which client").selectOption("Default for each client id");
  await dialog.getByLabel("Limit").fill("2MiB");
  await expect(dialog).toContainText("ottla quota set --user alice --default-client-id --produce 2MiB");
  await applyChange(page, "Save");
  await expect(rowOf(page, "user alice, each client id")).toContainText("2 MiB/s");

  await page.getByRole("button", { name: "Change" }).click();
  await dialog.getByLabel("Limit").fill("1KiB");
  await expect(dialog).toContainText("1 KiB/s instead of 2 MiB/s");
  await applyChange(page, "Save");
  await expect.poll(() => cluster.ottla(["quota", "list"])).toContain("1024");

  await page.getByRole("button", { name: "Delete" }).click();
  await applyChange(page, "Delete");
  await expect(page.getByText("No quotas found.")).toBeVisible();
});

test("the keyboard jumps to a topic, a group or a client by its name", async ({ page }) => {
  await page.goto("brokers");
  await expectLoaded(page);

  for (const [key, text, option, address] of [
    ["/", "orders", "orders Topic", /topics\/orders$/],
    ["Control+k", "ANALYT", "analytics Group", /groups\/analytics$/],
    ["/", "bill 2", "billing-2 Client", /clients\/.*billing-2/],
  ] as const) {
    await page.keyboard.press(key);
    await page.getByRole("combobox", { name: "Name" }).fill(text);
    await expect(page.getByRole("dialog").getByRole("option", { selected: true })).toHaveAccessibleName(option);
    await expectAccessible(page);
    await page.keyboard.press("Enter");
    await expect(page).toHaveURL(address);
    await expect(page.getByRole("dialog")).toBeHidden();
  }

  await page.goto("topology");
  await page.getByRole("button", { name: "Go to" }).click();
  await page.getByRole("combobox", { name: "Name" }).fill("orders");
  await page.getByRole("option", { name: "orders Topic", exact: true }).click();
  await expect(page).toHaveURL(/topics\/orders$/);
});

test("Go to finds a subject, also if Enter is pressed before the lists have loaded", async ({ page }) => {
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.goto("brokers");
  await expectLoaded(page);
  await page.route("**/console/subjects", (route) => released.then(() => route.continue()));

  await page.keyboard.press("Control+k");
  await page.getByRole("combobox", { name: "Name" }).fill("orders-val");
  await page.keyboard.press("Enter");
  release();
  await expect(page).toHaveURL(/schemas\/orders-value$/);
});

test("on a phone, no table scrolls sideways, and the current section is in view", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });

  for (const path of ["topics/orders/config", "topics/orders/partitions", "groups/billing/members", "brokers"]) {
    await page.goto(path);
    await expectLoaded(page);
    for (const table of await page.locator(".data-table").all())
      expect(await table.evaluate((box) => box.scrollWidth - box.clientWidth), path).toBe(0);
    for (const link of await page.locator(":is(.sidebar, .tabs) > [aria-current]").all())
      await expect(link).toBeInViewport({ ratio: 0.9 });
  }
});

test("a topic's first and future records are dated, and Back returns to the last search", async ({ page, cluster }) => {
  await cluster.ottla("topic create dated -p 1 -c message.timestamp.after.max.ms=60d".split(" "));
  await page.goto("topics?q=dated");
  await expect(rowOf(page, "dated")).toContainText("no records");
  await cluster.ottla(
    ["produce", "dated", "--json"],
    JSON.stringify({ value: "a", timestamp: Date.now() + 30 * 86_400_000 }),
  );
  await expect(rowOf(page, "dated")).toContainText(/[1-9]\d* B(just now|\d+ s ago)/);

  await follow(page, "dated");
  await expect(page.getByRole("region", { name: "Summary" })).toContainText("Oldest recordin 30 d");
  await page.getByLabel("From").selectOption("Latest per key");
  await expect(page.getByText("leaves out records without a key")).toBeVisible();
  await page.goBack();
  await expect(page.getByLabel("From")).toHaveValue("");
});

test("on a phone, a table can be sorted by a column that it hides", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto("topics?internal=true");
  await page.getByLabel("Sort by").selectOption("Partitions, descending");
  await expect(page.getByRole("row").nth(1)).toContainText("__consumer_offsets");
  await expectLoaded(page);
});

test("a long name is shown in full, within the height of a row", async ({ page, cluster }) => {
  const name = "prod.analytics.inventory-reservations.v1.dead-letter";
  await cluster.ottla(["topic", "create", name]);
  await page.goto("topics");

  const link = page.getByRole("link", { name, exact: true });
  await expect(link).toHaveText(name);
  for (const line of await link.locator("span").all())
    expect(await line.evaluate((it) => it.scrollWidth - it.clientWidth)).toBe(0);

  // The table computes the positions of its rows from this height.
  await expect(page.getByRole("row").filter({ has: link })).toHaveCSS("height", "36px");
});

test("sample traffic starts with one click, and another removes all that it has created", async ({ page }) => {
  // The shared node must stay without topics, and the groups leave an internal one behind.
  const node = await startNode();
  page.once("close", () => node.stop());
  const sample = page.getByRole("region", { name: "Sample traffic" });
  await page.setExtraHTTPHeaders({ "X-Forwarded-For": "203.0.113.7" });
  await page.goto(node.url);
  await expect(sample.getByRole("button", { name: "Start sample traffic" })).toBeDisabled();

  await page.setExtraHTTPHeaders({});
  await page.reload();
  await sample.getByRole("button", { name: "Start sample traffic" }).click();
  await expect(sample.locator("svg").first()).toContainText(/payments.*billing/s);
  await expect(sample.locator("svg").first()).not.toContainText(/ottla-s\S*(payments|billing)/);
  await expect
    .poll(() => node.ottla(["group", "list", "-o", "name"]))
    .toBe("ottla-sample-analytics\nottla-sample-billing\n");

  await sample.getByRole("button", { name: "Stop and remove it" }).click();
  await expect(sample.getByRole("button", { name: "Start sample traffic" })).toBeEnabled();
  expect(await node.ottla(["topic", "list", "-o", "name"])).not.toContain("sample");
  expect(await node.ottla(["group", "list", "-o", "name"])).toBe("");
});
