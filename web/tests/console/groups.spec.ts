import { applyChange, clientOf, expect, follow, rowOf, test } from "../harness/console";

test("a group shows one owner per partition, and its lag in records and time", async ({ page }) => {
  await page.goto("groups");
  await follow(page, "billing");
  await expect(rowOf(page, /orders-\d/)).toHaveText(Array(3).fill(/billing-\d.*\d m?s/));
  await expect(page.getByRole("figure", { name: "Time lag" }).locator("canvas")).toBeVisible();
  await follow(page, "Members");
  await expect(rowOf(page, /orders \(\d\)$/)).toHaveCount(3);
  await page.getByRole("button", { name: "Reset offsets" }).click();
  await expect(page.getByRole("dialog")).toContainText("The group has 3 members. Stop its consumers first");
});

test("a stopped group is diagnosed, and its offsets can be rewound ten minutes and restored", async ({
  page,
  cluster,
}) => {
  const group = "eu/replay <b>";
  const records = [30, 20, 8, 6, 4].map((age) =>
    JSON.stringify({ value: `age ${age}`, timestamp: Date.now() - age * 60_000 }),
  );
  await cluster.ottla(["topic", "create", "replayed", "-p", "1"]);
  await cluster.ottla(["produce", "replayed", "--json"], records.join("\n"));
  await cluster.ottla(["group", "seek", group, "--create", "--offsets", "replayed-0=4", "--yes"]);
  await page.goto("groups");
  await follow(page, group);
  await expect(page.getByText(`Group ${group} has no members`)).toBeVisible();
  await expect(page.getByRole("link", { name: "Learn more" })).toHaveAttribute("href", /consumer-crash/);
  await follow(page, "Open the next record to consume");
  await expect(page.getByRole("region", { name: "Value" })).toContainText("age 4");
  await page.goBack();

  await page.getByRole("button", { name: "Reset offsets" }).click();
  await expect(rowOf(page, "replayed-0", "Preview").getByRole("cell")).toHaveText(["replayed-0", "4", "2", "2", "0"]);
  await expect(page.getByRole("dialog")).toContainText(`ottla group seek '${group}'`);
  await applyChange(page, "Reset offsets", group);
  await expect(page.getByText("The group is 3 records")).toBeVisible();
  await page.reload();
  await page.getByRole("button", { name: "Undo reset" }).click();
  await applyChange(page, "Restore offsets", group);
  await expect(page.getByText("The group is 1 record ")).toBeVisible();
  await page.getByRole("button", { name: "Delete group" }).click();
  await applyChange(page, "Delete", group);
  await expect(rowOf(page, "billing")).toBeVisible();
  await expect(rowOf(page, group)).toBeHidden();
});

test("a reset skips only the previewed records, and is previewed again if the group has moved", async ({
  page,
  cluster,
}) => {
  const dialog = page.getByRole("dialog");
  const cells = rowOf(page, "busy-0", "Preview").getByRole("cell");
  const seek = (offset: number) =>
    cluster.ottla(`group seek skipper --create --offsets busy-0=${offset} --yes`.split(" "));
  await cluster.ottla(["topic", "create", "busy", "-p", "1"]);
  await cluster.ottla(["produce", "busy", "a", "b", "c", "d"]);
  await seek(0);
  await page.goto("groups/skipper");
  await page.getByRole("button", { name: "Reset offsets" }).click();
  await dialog.getByLabel("Reset to").selectOption("Latest");
  await expect(cells).toHaveText(["busy-0", "0", "4", "0", "4"]);

  await seek(1);
  await dialog.getByLabel("Type skipper to confirm").fill("skipper");
  await dialog.getByRole("button", { name: "Reset offsets" }).click();
  await expect(dialog.getByRole("alert")).toContainText("out of date, because the offsets of group skipper");
  await expect(cells).toHaveText(["busy-0", "1", "4", "0", "3"]);

  await cluster.ottla(["produce", "busy", "e", "f"]);
  await applyChange(page, "Reset offsets", "skipper");
  await expect(page.getByText("The group is 2 records")).toBeVisible();
});

test("a reset cannot be undone in a re-created group, and Ottla's own group is marked", async ({ page, cluster }) => {
  const group = "recreated.ottla-redrive";
  const create = () => cluster.ottla(["group", "seek", group, "--create", "--offsets", "recreated-0=1", "--yes"]);
  await cluster.ottla(["topic", "create", "recreated", "-p", "1"]);
  await cluster.ottla(["produce", "recreated"], "a\nb\n");
  await create();
  await page.goto("groups");
  await expect(rowOf(page, group).getByText("Ottla", { exact: true })).toBeVisible();
  await follow(page, group);
  await expect(page.getByText("the next redrive can send them all again")).toBeVisible();

  await page.getByRole("button", { name: "Reset offsets" }).click();
  await applyChange(page, "Reset offsets", group);
  await expect(page.getByRole("button", { name: "Undo reset" })).toBeVisible();
  await cluster.ottla(["group", "delete", group, "--yes"]);
  await create();
  await page.reload();
  await expect(page.getByRole("button", { name: "Reset offsets" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Undo reset" })).toBeHidden();
});

test("the timeline names the member that left and the duration of the rebalance", async ({ page, cluster }) => {
  const consumer = clientOf(cluster).consumer({ groupId: "departing", maxWaitTimeInMs: 50 });
  await consumer.subscribe({ topic: "orders" });
  await new Promise((committed) => {
    consumer.on(consumer.events.COMMIT_OFFSETS, committed);
    void consumer.run({ eachMessage: () => Promise.resolve() });
  });
  await consumer.disconnect();
  await page.goto("groups/departing/rebalances");
  await expect(rowOf(page, "kafkajs-")).toHaveText([/A member left.*\d m?s/, /A member joined.*\d m?s/]);
});

test("a share group lists its dead letters, and sends each back once", async ({ page, cluster }) => {
  const headers = Object.entries({ topic: "jobs", partition: "0", offset: "0", group: "workers" });
  const letter = { headers: headers.map(([name, value]) => ({ key: `__dlq.errors.${name}`, value })) };
  await cluster.ottla(["produce", "jobs", "--create", "--partition", "0", "resize <b>"]);
  await cluster.ottla(["produce", "dlq.jobs", "--create", "--json"], JSON.stringify(letter));
  await cluster.ottla(["config", "set", "--group", "workers", "errors.deadletterqueue.topic.name=dlq.jobs"]);
  await cluster.ottla(["group", "seek", "workers", "--create", "--share", "--offsets", "jobs-0=1", "--yes"]);
  await page.goto("groups/workers");
  await follow(page, "Dead letters");
  await expect(rowOf(page, "jobs-0@0")).toContainText("resize <b>");
  await page.getByRole("button", { name: "Send dlq.jobs-" }).click();
  await expect(page.getByRole("dialog")).toContainText(/resize <b>.*--letter dlq\.jobs-\d+@0/);
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("button", { name: "Send back" }).click();
  await expect(page.getByRole("dialog")).toContainText("This sends 1 record back to jobs.");
  await applyChange(page, "Send", "workers");
  await expect(page.getByText("No dead letters are waiting.")).toBeVisible();
  await follow(page, "Lag");
  await expect(page.getByText("The group is 1 record ")).toBeVisible();
});
