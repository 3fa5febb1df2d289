import type { Page } from "@playwright/test";
import { expectPresentable, findViewportProblems } from "./harness/layout";
import {
  advance,
  choose,
  chooseByKeys,
  expectReadouts,
  open,
  press,
  reach,
  section,
  waitForIdle,
  stepUntil,
  narration,
  entity,
} from "./harness/scene";
import { expect, test } from "./harness/test";

test.beforeEach(({ page }) => open(page, "explore/produce?t=0"));

async function send(page: Page, key: string, button = "Send") {
  await page.getByRole("textbox", { name: "key" }).fill(key);
  await page.getByRole("button", { name: button, exact: true }).press("Enter");
  await waitForIdle(page);
  await advance(page, 1);
}

test("a key maps to the same partition until the partitioner or the partition count changes", async ({ page }) => {
  await send(page, "user-42");
  await expectReadouts(page, { "sum-hash": "1459644460", "sum-partition": "P1", "leo-1": /^LEO 1,/ });
  await page.getByRole("textbox", { name: "key" }).press("Enter");
  await waitForIdle(page);
  await advance(page, 1);
  await expect(narration(page)).toContainText("“user-42” is in P1, at offset 1.");

  await send(page, "acme-corp");
  await expectReadouts(page, { "sum-hash": "−1092797161", "sum-masked": "1054686487", partition: "P1" });
  await choose(page, "Partitioner", "CRC32");
  await send(page, "acme-corp");
  await expectReadouts(page, { partition: "P2", "leo-2": /^LEO 1,/ });

  await choose(page, "Partitioner", "murmur2");
  await choose(page, "Partitions", "6 partitions");
  await advance(page, 2);
  await send(page, "user-42");
  await expectReadouts(page, { "sum-partition": "P4", "leo-4": /^LEO 1,/ });
  await expect(narration(page)).toContainText("This key is also in P1");
  await expect(section(page, "Records with this key")).toContainText(/P1\s*offsets 0, 1\s*P4\s*offset 0/);
  await expectPresentable(page);
});

test("keyless records are sticky unless round-robin is set, and a single record is sent after linger.ms @soak", async ({
  page,
}) => {
  await send(page, "", "Send 10");
  await expect(entity(page, /log end offset 0,/)).toHaveCount(2);
  await choose(page, "Partitioner", "round-robin");
  await send(page, "", "Send 10");
  await expect(entity(page, /log end offset 1?[34],/)).toHaveCount(3);

  await choose(page, "linger.ms", "20 ms");
  await send(page, "<b>bold</b>");
  await expectReadouts(page, {
    "batch-age": "20 ms (linger)",
    batch: /^1 record,/,
    "ack-latency": /\d ms/,
    "sum-key": "<b>bold</b>",
  });
});

test("on a phone, the keyboard can drop a response, roll a segment and send to a follower @soak", async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  const dropResponse = async () => {
    await chooseByKeys(page, "f", "Send, and drop the ack");
    await advance(page, 2);
  };
  await dropResponse();
  await expect(narration(page)).toContainText("sent twice and appended once");
  await reach(page, "Shift+Tab", "enable.idempotence");
  await chooseByKeys(page, "Enter", "false");
  await dropResponse();
  await expect(narration(page)).toContainText("is in P1 twice");
  await expectReadouts(page, { "leo-1": /^LEO 3/ });

  await reach(page, "Shift+Tab", "segment.ms");
  await chooseByKeys(page, "Enter", "1 s");
  await reach(page, "Shift+Tab", "count");
  await press(page, "0", "Enter");
  await expect(page.getByRole("alert")).toContainText("Send from 1 to");
  await press(page, "4", "Enter");
  await expect(narration(page)).toBeInViewport();
  await advance(page, 1);
  await expect(narration(page)).toContainText("so the log rolled");
  await expectReadouts(page, { offset: "6, in segment 3" });

  await chooseByKeys(page, "f", "Send to a follower");
  await stepUntil(page, "NOT_LEADER_OR_FOLLOWER");
  await expect(entity(page, "Producer Orders, NOT_LEADER_OR_FOLLOWER")).toBeVisible();
});

test("the serializer registers its schema once, and rejects invalid values and incompatible schemas @soak", async ({
  page,
}) => {
  await choose(page, "Schema Registry", "on");
  await send(page, "user-42");
  await expect(entity(page, "Schema Registry, response: schema id 1")).toBeVisible();
  await expect(page.getByTestId("wire-format")).toHaveText(/00magic byte00 00 00 01schema id 104 61 31 54Avro data/);
  await send(page, "user-42");
  await expect(entity(page, "Schema Registry, no request: id 1 is cached")).toBeVisible();

  await page.getByRole("textbox", { name: "value" }).fill('{"id":"a1"}');
  await send(page, "user-42");
  await expectReadouts(page, { rejection: /amount/, "current-stage": /^1 Serializer/, "leo-1": /^LEO 2,/ });

  await choose(page, "Schema version", "changed type");
  await send(page, "user-42");
  await expect(narration(page)).toContainText("not BACKWARD compatible");
  await choose(page, "Schema version", "optional field");
  await send(page, "user-42");
  await expectReadouts(page, { schema: "id 2, version 2", "leo-1": /^LEO 3,/ });
  await expectPresentable(page);
});

test("the largest stage and all controls fit on laptop screens @soak", async ({ page }) => {
  await choose(page, "Schema Registry", "on");
  await choose(page, "Partitions", "6 partitions");
  for (const size of [
    { width: 1280, height: 720 },
    { width: 1366, height: 650 },
  ]) {
    await page.setViewportSize(size);
    await expect.poll(() => findViewportProblems(page)).toEqual([]);
  }
});
