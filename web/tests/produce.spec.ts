import type { Page } from "@playwright/test";
import { expectPresentable } from "./harness/looks";
import { advance, choose, click, expectReadouts, open, settled, story, thing } from "./harness/scene";
import { expect, test } from "./harness/test";

test.beforeEach(({ page }) => open(page, "explore/produce?t=0"));

async function send(page: Page, key: string, button = "Send") {
  await page.getByRole("textbox", { name: "key" }).fill(key);
  await click(page, button);
  await advance(page, 1);
}

test("a key goes where its hash says, until the hash or the number of partitions changes", async ({ page }) => {
  await send(page, "user-42");
  await expectReadouts(page, { "sum-hash": "1459644460", "sum-partition": "1459644460 % 3 = 1", "leo-1": "log end 1" });
  await page.getByRole("textbox", { name: "key" }).press("Enter");
  await settled(page);
  await advance(page, 1);
  await expect(story(page)).toContainText("“user-42” is in P1, at offset 1.");

  await send(page, "acme-corp");
  await expectReadouts(page, { "sum-hash": "−1092797161", masked: "1054686487", partition: "P1" });
  await choose(page, "Partitioner", "CRC32");
  await send(page, "acme-corp");
  await expectReadouts(page, { partition: "P2", "leo-2": "log end 1" });

  await choose(page, "Partitioner", "murmur2");
  await choose(page, "Partitions", "6 partitions");
  await advance(page, 2);
  await send(page, "user-42");
  await expectReadouts(page, { "sum-partition": "1459644460 % 6 = 4", "leo-4": "log end 1" });
  await expectPresentable(page);
});

test("records without a key stick to one partition, unless they go round", async ({ page }) => {
  await send(page, "", "Send 10");
  await expect(thing(page, /log end 0,/)).toHaveCount(2);
  await choose(page, "Partitioner", "round-robin");
  await send(page, "", "Send 10");
  await expect(thing(page, /log end 1?[34],/)).toHaveCount(3);
});

test("a lone record leaves after linger.ms, and its key is only text", async ({ page }) => {
  await choose(page, "linger.ms", "20 ms");
  await send(page, "<b>bold</b>");
  await expectReadouts(page, { "batch-age": "20 ms (linger)", batch: /^1 record,/, "ack-latency": /\d ms/, "sum-key": "<b>bold</b>" });
});

test("a lost answer stores a record twice, unless the producer is idempotent", async ({ page }) => {
  const loseAnswer = async () => {
    await choose(page, "Break something", "Send, and lose the answer");
    await advance(page, 2);
  };
  await loseAnswer();
  await expect(story(page)).toContainText("sent twice and stored once");
  await choose(page, "enable.idempotence", "stored again");
  await loseAnswer();
  await expect(story(page)).toContainText("is in P1 twice");
  await expectReadouts(page, { "leo-1": "log end 3" });
});
