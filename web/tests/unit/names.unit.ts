import { expect, test } from "@playwright/test";
import { sharedEndings } from "../../src/console/ui/shared-endings";
import { fitDistinctName, fitName } from "../../src/marks/measure";

// Without a browser, every character is 8 pixels wide.
const WIDTH_PX = 14 * 8;

test("a shortened name keeps its end", () => {
  expect(fitName("commerce-order-fulfilment-eu", WIDTH_PX, "label")).toBe("comme…lment-eu");
  expect(fitName("analytics-12", 8 * 8, "label")).toBe("analy…12");
});

test("names that end alike are marked with the length of that ending", () => {
  const ending = ".commerce.svc.cluster.local,O=Example";
  const names = [`User:CN=billing${ending}`, `User:CN=checkout${ending}`, `User:CN=billing${ending}`, "User:ann"];
  expect([...sharedEndings(names)]).toEqual(names.slice(0, 2).map((name) => [name, ending.length]));
});

test("names that differ only in the middle are shown from there", () => {
  const pods = ["x2k9p", "x7m4q"].map((pod) => `commerce-order-service-7d9f8b6c5d-${pod}-producer-1`);
  expect(pods.map((pod) => fitDistinctName(pod, pods, WIDTH_PX, "label"))).toEqual([
    "…x2k9p-produc…",
    "…x7m4q-produc…",
  ]);
});
