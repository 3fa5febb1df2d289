// An operator's questions about rebalances, keys and single records.

import { spawn } from "node:child_process";
import {
  clientOf,
  expect,
  expectAccessibleInBothThemes,
  expectLoaded,
  follow,
  rowOf,
  test as base,
} from "../harness/console";
import { OTTLA, startProcesses } from "../harness/node";

const test = base.extend({
  cluster: [
    async ({}, use) => {
      const nodes = await startProcesses();
      await use(nodes[0]);
      await Promise.all(nodes.map((node) => node.stop()));
    },
    { scope: "worker" },
  ],
});

// Only the classic protocol lets a member say why it leaves.
for (const [protocol, cause] of [
  ["classic", "reported that it exceeded max.poll.interval.ms (2,000 ms)."],
  ["consumer", "probably exceeded max.poll.interval.ms (2,000 ms). This is a guess"],
] as const)
  test(`a ${protocol} group names the member that does not poll in time`, async ({ page, cluster }) => {
    const name = `slow-${protocol}`;
    await cluster.ottla(["produce", name, "--create"], `${"x".repeat(10_000)}\n`.repeat(200));
    const properties = [`group.protocol=${protocol}`, "max.poll.interval.ms=2000", "client.id=<b>slow"];
    // The consumer stops polling when the pipe of its output is full.
    const args = ["consume", name, "--group", name, ...properties.flatMap((it) => ["-X", it])];
    const consumer = spawn(OTTLA, args, { env: cluster.env });
    try {
      await page.goto(`groups/${name}/rebalances`);
      await expect(rowOf(page, /A member left|Poll timeout/)).toBeVisible();
      consumer.stdout.resume();
      await expect(rowOf(page, "Poll timeout").first()).toBeVisible();
      await follow(page, "Lag");
      await expect(page.getByText('Consumer "<b>slow" on')).toContainText(cause);
      expect(await cluster.ottla(["group", "explain", name, "--observe", "0s"])).toContain(cause);
    } finally {
      consumer.kill("SIGKILL");
    }
  });

test("a skewed topic leads to its hot key, and to that key's records", async ({ page, cluster }) => {
  await cluster.ottla(["topic", "create", "clicks", "-p", "4"]);
  const producer = clientOf(cluster).producer();
  await producer.connect();
  const keys = Array.from({ length: 2000 }, (_, index) => (index < 1500 ? "<b>bot" : `user-${index % 50}`));
  await producer.send({ topic: "clicks", messages: keys.map((key) => ({ key, value: "click" })) });
  await producer.disconnect();
  await page.goto("topics/clicks/partitions");
  await follow(page, "See its keys");
  await expect(page.getByText(/Partition \d is hot/)).toContainText("of its records have the key <b>bot");
  await expect(rowOf(page, "<b>bot", "Keys")).toContainText("75.0%");
  await expect(rowOf(page, "0 B to 16 B")).toContainText("100.0%");
  await expectLoaded(page);
  await expectAccessibleInBothThemes(page);
  await page
    .getByRole("link", { name: /^user-/ })
    .first()
    .click();
  await expect(rowOf(page, "click")).toHaveCount(10);
});

test("a record shows its replicas, and which groups have committed past it", async ({ page, cluster }) => {
  await cluster.ottla(["topic", "create", "invoices", "-p", "1", "-r", "3"]);
  await cluster.ottla(["produce", "invoices"], "a\nb\nc\n");
  await cluster.ottla(["consume", "invoices", "--group", "payments", "-n", "1"]);
  await cluster.ottla(["group", "seek", "printers", "--create", "--share", "--offsets", "invoices-0=0", "--yes"]);
  await cluster.ottla(["produce", "orders", "--create"], "a\n");
  await cluster.ottla(["consume", "orders", "--group", "billing", "-n", "1"]);
  await page.goto("topics/invoices/records/0/1");
  await expect(page.getByRole("region", { name: "Replicas" }).getByText("has it")).toHaveCount(3);
  await expect(rowOf(page, "payments")).toContainText("Not yet");
  await expect(rowOf(page, "printers")).toContainText("Unknown");
  await expect(rowOf(page, "billing")).toBeHidden();
  await cluster.ottla(["consume", "invoices", "--group", "payments", "-n", "1"]);
  await expect(rowOf(page, "payments")).toContainText("Yes");
  await expectAccessibleInBothThemes(page);
});
