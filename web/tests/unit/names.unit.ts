import { expect, test } from "@playwright/test";
import { fitMemberName } from "../../src/cluster/member-names";
import { summarizePartitions } from "../../src/console/topics/partition-list";
import { splitName } from "../../src/console/ui/split-name";
import { fitDistinctName, fitName } from "../../src/marks/measure";

// Without a browser, every character is 8 pixels wide.
const WIDTH_PX = 14 * 8;

test("a shortened name keeps its end", () => {
  expect(fitName("commerce-order-fulfilment-eu", WIDTH_PX, "label")).toBe("comme…lment-eu");
  expect(fitName("analytics-12", 8 * 8, "label")).toBe("analy…12");
});

test("a list of the partitions of several topics starts with their number", () => {
  expect(summarizePartitions({})).toBeNull();
  expect(summarizePartitions({ orders: [0, 2] })).toBe("orders (0, 2)");
  expect(summarizePartitions({ orders: [0, 2], payments: [1] })).toBe("2 topics: orders (0, 2), payments (1)");
});

test("a long name is split near its middle, between words if possible", () => {
  expect(splitName("orders")).toEqual(["orders", ""]);
  expect(splitName("prod.commerce.orders.v2.retry")).toEqual(["prod.commerce.", "orders.v2.retry"]);
  expect(splitName("a.bcdefghijklmnopqrs")).toEqual(["a.bcdefghi", "jklmnopqrs"]);
  expect(splitName("🦦".repeat(13))).toEqual(["🦦".repeat(7), "🦦".repeat(6)]);
});

test("names that differ only in the middle are shown from there", () => {
  const pods = ["x2k9p", "x7m4q"].map((pod) => `commerce-order-service-7d9f8b6c5d-${pod}-producer-1`);
  expect(pods.map((pod) => fitDistinctName(pod, pods, WIDTH_PX, "label"))).toEqual([
    "…x2k9p-produc…",
    "…x7m4q-produc…",
  ]);
});

test("names stay distinct if some of them share more words than others", () => {
  const services = ["order-processing-eu", "order-processing-us", "billing"];
  const groups = services.map((service) => `commerce-${service}-consumer-group`);
  expect(groups.map((group) => fitDistinctName(group, groups, WIDTH_PX, "label"))).toEqual([
    "…eu-consumer-…",
    "…us-consumer-…",
    "…billing-cons…",
  ]);
});

test("members are numbered where their generated ids would be illegible", () => {
  const ids = ["shop-7d9f8b6c5d-x2k9p-0b7e6c52-91d4-4f0a-8a3e-5c2d7f19e6b8", "4uDRoX07TgqgZctlLJ2bcg", "c7"];
  const members = ids.map((id) => ({ id }));
  expect(members.map((member) => fitMemberName(member, members, 30))).toEqual(["#1", "#2", "c7"]);
});

test("a member whose id is random is named after its client", () => {
  const member = { id: "4uDRoX07TgqgZctlLJ2bcg", client_id: "shop-x2k9p" };
  expect(fitMemberName(member, [member], 25 * 8)).toBe("shop-x2k9p");
  expect(fitMemberName(member, [member], 40 * 8)).toBe("shop-x2k9p (4uDRoX07TgqgZctlLJ2bcg)");
});
