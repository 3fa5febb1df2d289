import AxeBuilder from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

/**
 * Checks that no labels overlap or overflow their drawing, no text is clipped, and the page does not scroll
 * horizontally.
 */
export async function expectCleanLayout(page: Page) {
  await expect.poll(() => page.evaluate(findLayoutProblems), { timeout: 10_000 }).toEqual([]);
}

/** Checks for serious accessibility violations. `only` restricts the check to these axe rules. */
export async function expectAccessible(page: Page, only?: string[]) {
  const { violations } = await new AxeBuilder({ page })
    .setLegacyMode()
    .options({ resultTypes: ["violations"], runOnly: only })
    .analyze();
  const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  expect(serious.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join(" ")}`)).toEqual([]);
}

/**
 * Checks the layout at desktop, tablet and two phone widths, and accessibility in both themes. Leaves the page narrow
 * and dark.
 */
export async function expectPresentable(page: Page) {
  await expectAccessible(page);
  for (const width of [1440, 1024, 390, 320]) {
    await page.setViewportSize({ width, height: 900 });
    await expect.poll(() => page.locator(".stage .sized").evaluate((box) => box.scrollWidth - box.clientWidth)).toBe(0);
    await expectCleanLayout(page);
  }
  await page.emulateMedia({ colorScheme: "dark" });
  await expectAccessible(page);
}

/**
 * Returns the reasons why a scene does not fit its window. In a wide window, neither the page nor the stage may scroll.
 * In a narrow one, the page may scroll vertically, and each control is scrolled into view before it is checked.
 */
export const findViewportProblems = (page: Page) =>
  page.evaluate(async () => {
    // Wait for the layout to stabilize. A drawing gets its new height one frame after a resize, and its width may then
    // change too.
    for (let frame = 0; frame < 6; frame++) await new Promise(requestAnimationFrame);
    const found: string[] = [];
    const [root, stage] = [document.documentElement, document.querySelector(".stage")!];
    const isWide = innerWidth >= 1260;
    if (root.scrollWidth > innerWidth) found.push("The page scrolls sideways");
    if (isWide && root.scrollHeight > innerHeight) found.push("The page scrolls");
    const excess = stage.scrollHeight - stage.clientHeight;
    if (isWide && excess > 0) found.push(`The stage is ${excess} px too tall`);
    for (const control of document.querySelectorAll(":is(.bar, main) :is(a, button, input, select, [role=slider])")) {
      if (!control.checkVisibility()) continue;
      if (!isWide) control.scrollIntoView({ block: "nearest" });
      // Use the first box instead of the bounding box, because a link that wraps has one box per line.
      const { x, y, width, height } = control.getClientRects()[0]!;
      const points = [y + 2, y + height - 2].map((y) => document.elementFromPoint(x + width / 2, y));
      if (!points.every((top) => control.contains(top)))
        found.push(`"${control.ariaLabel ?? control.textContent}" is covered or off screen`);
    }
    return found;
  });

/** Runs in the browser. */
async function findLayoutProblems(): Promise<string[]> {
  // Wait a few frames, because a drawing resizes one frame after its container.
  for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  const found: string[] = [];
  const isShown = (element: Element) =>
    element.checkVisibility({ opacityProperty: true }) && !element.closest(".spoken");
  if (document.documentElement.scrollWidth > innerWidth) found.push("The page scrolls sideways");
  for (const drawing of document.querySelectorAll("svg")) {
    const edge = drawing.getBoundingClientRect();
    const words = [...drawing.querySelectorAll("text")]
      .filter((text) => text.textContent && isShown(text))
      .map((text) => ({ text: text.textContent, box: text.getBoundingClientRect() }));
    words.forEach(({ text, box }, index) => {
      // Allow some tolerance, because a text's bounding box is a few pixels taller than its glyphs.
      if (
        box.left < edge.left - 2 ||
        box.right > edge.right + 2 ||
        box.top < edge.top - 4 ||
        box.bottom > edge.bottom + 4
      )
        found.push(`"${text}" leaves its drawing`);
      for (const other of words.slice(0, index)) {
        const across = Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left);
        const down = Math.min(box.bottom, other.box.bottom) - Math.max(box.top, other.box.top);
        if (across > 1 && down > 4) found.push(`"${text}" overlaps "${other.text}"`);
      }
    });
  }
  for (const block of document.querySelectorAll("h1, h2, p, th, td, .panel, .bar")) {
    if (isShown(block) && block.scrollWidth > block.clientWidth + 1)
      found.push(`"${block.textContent?.slice(0, 40)}" is clipped`);
  }
  return found;
}
