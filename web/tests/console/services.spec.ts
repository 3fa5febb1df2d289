import kafkajs from "kafkajs";
import { startWorker } from "../harness/connect";
import { applyChange, clientOf, expect, follow, rowOf, test } from "../harness/console";
import { expectAccessible } from "../harness/layout";
import { startConsole } from "../harness/node";

test("a transaction and its partition are listed until it is aborted", async ({ page, cluster }) => {
  await cluster.ottla(["topic", "create", "ledger", "-p", "1"]);
  const producer = clientOf(cluster).producer({
    transactionalId: "checkout",
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "ledger", messages: [{ value: "tea" }] });
  await page.goto("transactions");
  await expect(rowOf(page, "checkout", "Transactions")).toContainText(/Ongoing.*ledger \(0\)/);
  await expect(rowOf(page, "ledger", "Open transactions")).toContainText("checkout");
  await expectAccessible(page);
  await page.getByRole("button", { name: "Abort the transaction of checkout" }).click();
  await applyChange(page, "Abort", "checkout");
  await producer.disconnect();
  await expect(rowOf(page, "checkout", "Transactions")).toContainText(/CompleteAbort|Empty/);
  await expect(rowOf(page, "ledger", "Open transactions")).toBeHidden();
});

test("schema versions are compared, and an incompatible change is explained", async ({ page, cluster }) => {
  const subject = "shop/sale 100%";
  const schema = (...fields: object[]) => JSON.stringify({ type: "record", name: "Sale", fields });
  const total = { name: "total", type: "int" };
  for (const text of [schema(total), schema(total, { name: "currency", type: "string", default: "EUR" })])
    await cluster.ottla(["schema", "register", "-", "--format", "avro", "--subject", subject], text);
  await page.goto("schemas");
  await follow(page, subject);
  await follow(page, "Compare versions");
  await page.reload();
  await expect(page.getByRole("insertion").filter({ hasText: "currency" })).toBeVisible();

  await follow(page, "Check compatibility");
  await page.getByRole("button", { name: "Check" }).click();
  await expect(page.getByText("The schema is compatible.")).toBeVisible();
  await page.getByLabel("Proposed schema").fill(schema(total, { name: "coupon", type: "string" }));
  await expect(page.getByText("The schema is compatible.")).toBeHidden();
  await page.getByRole("button", { name: "Check" }).click();
  await expect(page.getByRole("main")).toContainText(/not compatible.*coupon.*default/);
  await expectAccessible(page);

  await page.getByRole("button", { name: "Set compatibility" }).click();
  await page.getByLabel("Level", { exact: true }).selectOption("NONE");
  await applyChange(page, "Save");
  await expect(page.getByText("The schema is not compatible.")).toBeHidden();
  await page.getByRole("button", { name: "Register" }).click();
  await applyChange(page, "Register");
  await expect(page.getByRole("combobox", { name: "Version" })).toHaveValue("3");

  await follow(page, "Check compatibility");
  await page.getByLabel("Proposed schema").fill(schema(total));
  await page.getByRole("button", { name: "Register" }).click();
  await expect(page.getByRole("dialog")).toContainText("is version 1 of the subject, so nothing is added");
  await applyChange(page, "Register");
  await expect(page.getByRole("combobox", { name: "Version" })).toHaveValue("1");
});

test("a standalone console shows a connector's error, restarts its task and pauses it", async ({ page, cluster }) => {
  const worker = await startWorker();
  const server = await startConsole(cluster.bootstrap, "--connect", worker.url);
  try {
    await page.goto(`${server.url}connect${server.fragment}`);
    await expect(rowOf(page, "warehouse")).toContainText(/1 task failed.*DataException: Unexpected token <b>tea<\/b>/);
    await follow(page, "warehouse");
    await expect(page.getByText("JsonConverter.java")).toBeVisible();
    await expectAccessible(page);
    await rowOf(page, "Task 1").getByRole("button", { name: "Restart" }).click();
    await applyChange(page, "Restart");
    await expect(rowOf(page, "Task 1")).toContainText("Running");
    await page.getByRole("button", { name: "Pause" }).click();
    await applyChange(page, "Pause");
    await expect(page.getByRole("button", { name: "Resume" })).toBeVisible();
  } finally {
    worker.stop();
    await server.stop();
  }
});
