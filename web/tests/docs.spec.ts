import { expectAccessible } from "./harness/layout";
import { expect, test } from "./harness/test";

test("the bar leads to the manual, whose search, anchors and figures work on a phone in the chosen theme", async ({
  page,
}) => {
  await page.setViewportSize({ width: 360, height: 740 });
  await page.goto("learn/glossary");
  await page.getByRole("button", { name: "Dark" }).click();
  await page.getByRole("link", { name: "Docs" }).click();
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");

  await page.getByRole("searchbox").fill("observers");
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "Glossary: Observer" }).click();
  await expect(page.getByRole("heading", { name: "Observer" })).toBeInViewport();

  await page.goto("docs/concepts/architecture");
  await expect(page.getByRole("img").first()).not.toHaveJSProperty("naturalWidth", 0);
  await expect(page.locator("html")).toHaveJSProperty("scrollWidth", 360);
  await expectAccessible(page);
});
