import { keyClass, keyLetter } from "../src/marks/key";
import { expectCleanLayout } from "./harness/layout";
import { click, entity, open, section } from "./harness/scene";
import { expect, test } from "./harness/test";

test("a hundred consecutive keys all look different", () => {
  const keys = Array.from({ length: 100 }, (_, index) => `order-${1050 + index}`);
  expect(new Set(keys.map((key) => keyClass(key) + keyLetter(key))).size).toBe(100);
});

test("compaction shows values, removed records, a tombstone and each group's table", async ({ page }) => {
  await open(page, "explore/run/compaction?t=19");
  await expect(page.locator(".cell.is-removed")).toHaveText([/annOslo/, /bobRome/, /annLima/, /cyKyiv/, /bobBern/]);
  for (const name of ["shipping’s table", "billing’s table"])
    await expect(page.getByRole("group", { name })).toContainText(/ann Cairo.*bob deleted.*cy Paris.*dee Quito/);
  await page.locator(".cell.is-tombstone").click();
  await expect(section(page, "Selection")).toContainText(
    /Key\s*bob\s*Value\s*null \(tombstone\)\s*Timestamp\s*\d{4}-.*Offset\s*7\s*Headers\s*rec.*0008/,
  );
  await expectCleanLayout(page);
});

test("a log scrolls back to its first record, by dragging and by keyboard", async ({ page }) => {
  await open(page, "explore/sandbox?t=20");
  const [log, selection] = [entity(page, /^P0 on Broker 2/).first(), section(page, "Selection")];
  await log.locator(".cell").last().hover();
  await page.mouse.down();
  await page.mouse.move(5000, 300, { steps: 4 });
  await page.mouse.up();
  const scroller = page.getByRole("dialog", { name: "Whole log" });
  await scroller.locator(".cell", { hasText: "Offset 0:" }).click();
  await expect(selection).toContainText(/Partition\s*P0.*Offset\s*0\s*Headers/);
  await page.keyboard.press("Escape");
  await expect(scroller).toBeHidden();

  await log.press("Enter");
  await expect(selection.getByRole("button", { name: "Offset 0" })).toHaveCount(0);
  while (await selection.getByRole("button", { name: "Earlier records" }).count()) await click(page, "Earlier records");
  await expect(selection.getByRole("button", { name: "Offset 0" })).toBeVisible();
});

test("a total that includes aborted records is not called correct", async ({ page }) => {
  await open(page, "explore/run/eos?act=aborted&t=0");
  await expect(page.getByRole("group", { name: "audit’s total" })).toContainText("has read aborted records");
  await expect(page.getByRole("group", { name: "accounting’s total" })).toContainText("correct");
});

test("a duplicate makes the consumer's total wrong", async ({ page }) => {
  await open(page, "explore/run/idempotent-retry?t=8&vs=plain");
  await expect(page.getByRole("group", { name: "billing’s total" })).toHaveText([/40 ✓/, /50 ✗ should be 40/]);
});

test("every mark in the legend has enough contrast, in both themes", async ({ page }) => {
  await page.goto("explore/legend");
  for (let color = 0; color < 7; color++) await expect(page.locator(`.cell.key-${color}`).first()).toBeVisible();
  for (const colorScheme of ["light", "dark"] as const) {
    await page.emulateMedia({ colorScheme });
    expect(await page.evaluate(findLowContrast), colorScheme).toEqual([]);
  }
});

/** Runs in the browser. A shape needs 3:1 and text needs 4.5:1, on the page and on the box of every kind. */
function findLowContrast(): string[] {
  type Color = number[];
  const parse = (color: string): Color => color.match(/[\d.]+/g)!.map(Number);
  const luminance = (color: Color) =>
    [0.2126, 0.7152, 0.0722].reduce((sum, weight, index) => {
      const value = color[index]! / 255;
      return sum + weight * (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4);
    }, 0.05);
  const contrast = (a: Color, b: Color) => Math.max(luminance(a) / luminance(b), luminance(b) / luminance(a));
  /** Returns the color that results from painting an element's fill or stroke over `below`. */
  const paint = (element: Element | null | undefined, part: "fill" | "stroke", below: Color) => {
    const style = element && getComputedStyle(element);
    if (!style?.[part].startsWith("rgb")) return below;
    const [color, opacity] = [parse(style[part]), Number(style[`${part}Opacity`]) * Number(style.opacity)];
    return below.map((value, index) => value + (color[index]! - value) * opacity);
  };
  const surfaces = [document.body, ...document.querySelectorAll<HTMLElement>(".color-key [data-kind]")].map((box) => {
    box.style.backgroundColor = "var(--kind-plate, var(--paper))";
    return parse(getComputedStyle(box).backgroundColor);
  });
  // A box and the track of a ring are backgrounds. The other exceptions are drawn on a filled shape.
  const marks = document.querySelectorAll(
    ".legend svg :is(text, path, rect, circle):not(.plate, .ring, [fill], .lost-cross, .highlight-fill + text)",
  );
  const problems = [...marks].flatMap((mark) => {
    const isText = mark.tagName === "text";
    const ratios = surfaces.map((surface) => {
      const below = isText ? paint(mark.closest(".cell")?.querySelector(".face"), "fill", surface) : surface;
      return Math.max(contrast(paint(mark, "fill", below), below), contrast(paint(mark, "stroke", below), below));
    });
    const name = [mark.parentElement, mark].map((element) => element?.getAttribute("class")).join(" > ");
    return Math.min(...ratios) < (isText ? 4.5 : 3) ? `${name}: ${Math.min(...ratios).toFixed(2)}` : [];
  });
  return [...new Set(problems)];
}
