// Helpers for testing the guide's figures.

import { expect, type Locator, type Page } from "@playwright/test";
import { expectCleanLayout } from "./layout";

const recorded = (figure: Locator) => expect(figure).toHaveAttribute("aria-busy", "false", { timeout: 120_000 });

/** Scrolls to a figure and waits for its recording to finish. */
export async function figure(page: Page, name?: string): Promise<Locator> {
  const found = page.getByRole("figure", { name });
  await found.scrollIntoViewIfNeeded();
  await recorded(found);
  return found;
}

export const caption = (figure: Locator) => figure.locator("figcaption > p");
export const steps = (figure: Locator) => figure.getByRole("slider", { name: "Steps" });

/** Shows the step at `index` (0-based) and returns its simulated time in seconds. */
export async function showStep(figure: Locator, index: number): Promise<number> {
  for (const key of ["Home", ...Array<string>(index).fill("ArrowRight")])
    await steps(figure).dispatchEvent("keydown", { key });
  return parseFloat(await figure.locator(".elapsed").innerText());
}

/** Visits every step, checks its layout, and returns the joined captions. */
export async function captionsOf(figure: Locator): Promise<string> {
  const captions = [];
  const total = Number((await steps(figure).getAttribute("aria-valuetext"))?.split(" of ")[1]);
  for (let index = 0; index < total; index++) {
    await steps(figure).dispatchEvent("keydown", { key: index === 0 ? "Home" : "ArrowRight" });
    captions.push(await caption(figure).innerText());
    await expectCleanLayout(figure.page());
  }
  return captions.join(" ");
}

export async function chooseIn(figure: Locator, value: string) {
  await figure.locator(".rule .word").click();
  await figure.getByRole("menu").getByText(value, { exact: true }).click();
  await recorded(figure);
}
