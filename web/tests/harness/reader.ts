// A reader who presses the controls of a figure or a scene at random, and checks its claims after each press.

import { expect, type Locator, type Page } from "@playwright/test";
import type { Claim } from "../../src/simulation/claim";
import { CHECKS } from "./claims";
import { readPicture, type Picture } from "./picture";

/** Keys that look like each other or like a shopper's, that are too long for a cell, or that are not Latin. */
const TEXTS = [
  "Alexandra",
  "Alexander",
  "Al",
  "A",
  "ida",
  "ida ",
  "customer-1234567",
  "order-1",
  "",
  "東京都港区",
  "😀",
];
const WAITS_S = [1, 1, 2, 5, 12];

/**
 * Makes runs repeatable. A player stands still in a hidden page, so only the reader moves the clock. With reduced
 * motion, a figure does not start by itself, and nothing is drawn in transit.
 */
export async function stopClocks(page: Page) {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.addInitScript(() => Object.defineProperty(document, "hidden", { value: true }));
}

export class Reader {
  stated: Claim[] = [];
  /** The claims that a check has examined at least once. */
  readonly examined = new Set<Claim>();
  private hasFailed = false;
  private pictures: Picture[] = [];
  private readonly moves: string[] = [];

  /** `root` is a figure, or the `main` element of a scene. */
  constructor(
    private readonly root: Locator,
    private seed = 1,
  ) {}

  async pressAtRandom(presses: number) {
    await this.look("look");
    for (let press = 0; press < presses && !this.hasFailed; press++) {
      const dice = { control: this.random(), option: this.random(), text: this.pick(TEXTS) };
      await this.look(await this.root.evaluate(pressSomething, dice));
      if (this.random() < 0.7) await this.wait(this.pick(WAITS_S));
    }
  }

  /** Checks the claims at the end of a figure's script, and returns to its start. */
  async lookAtOutcome() {
    for (const slider of await this.root.getByRole("slider", { name: "Steps" }).all()) {
      for (const key of ["End", "Home"]) {
        await slider.dispatchEvent("keydown", { key });
        await this.look(`Steps ${key}`);
      }
    }
  }

  /** Presses the button or the switch with this name. */
  async press(name: string) {
    await this.root.getByRole("button", { name, exact: true }).or(this.root.getByRole("switch", { name })).click();
    await this.look(name);
  }

  /** Moves the clock of a live run forward. */
  async wait(seconds: number) {
    await this.root.evaluate(advance, seconds);
    await this.look(`wait ${seconds} s`);
  }

  /** Checks the claims against what is drawn after `move`. */
  async look(move: string) {
    this.moves.push(move);
    await this.root.evaluate(untilDrawn);
    const now = await this.root.evaluate(readPicture);

    // Another step of the script, another setting of a figure and a restart each begin a history of their own.
    const [before] = this.pictures;
    const isSameRun = before && now.seconds >= before.seconds && !/^(Steps|Reset|figure setting)/.test(move);
    this.pictures = [now, ...(isSameRun ? this.pictures : [])];

    const problems = [...now.defects, ...(`${now.prose} ${now.text}`.match(/undefined|NaN|Infinity/g) ?? [])];
    this.stated = now.claims;
    for (const claim of now.claims) {
      for (const verdict of CHECKS[claim](now, ...this.pictures.slice(1))) {
        this.examined.add(claim);
        if (verdict !== true) problems.push(`Not “${claim}”: ${verdict}`);
      }
    }

    // Report only the first failure, and let the test go on to its other figures.
    if (!this.hasFailed) expect.soft([...new Set(problems)], `After: ${this.moves.join("; ")}`).toEqual([]);
    this.hasFailed ||= problems.length > 0;
  }

  private pick<T>(options: T[]): T {
    return options[Math.floor(this.random() * options.length)]!;
  }

  /** A Weyl sequence with the finalizer of MurmurHash3, so that consecutive seeds give unrelated runs. */
  private random(): number {
    let bits = (this.seed = (this.seed + 0x9e3779b9) | 0);
    bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
    return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
  }
}

// The functions below run in the browser, because Playwright's own actions would take several times as long.

/** Operates one control, and returns a description of the move. The numbers are between 0 and 1. */
async function pressSomething(root: HTMLElement, dice: { control: number; option: number; text: string }) {
  const pick = (selector: string, share: number) => {
    const options = [...root.querySelectorAll<HTMLElement>(selector)].filter(
      (it) => it.checkVisibility() && !it.closest(".spacer, .panel") && it.ariaDisabled !== "true",
    );
    return options[Math.floor(share * options.length)];
  };
  const click = (element?: Element) =>
    element?.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true }));
  const enter = (input: HTMLInputElement, value: string | number) => {
    input.value = String(value);
    for (const type of ["input", "change"]) input.dispatchEvent(new Event(type, { bubbles: true }));
  };

  // Leaving the run is rare, so that a run has time to get into trouble.
  const LEAVING = 0.08;
  const control =
    dice.control < LEAVING
      ? pick(
          "[aria-label=Steps]:is(input), .figure-transport > button:nth-of-type(2), .figure .rule .word, .turn button",
          dice.control / LEAVING,
        )
      : pick(
          `.drawn-button, .slider input, :is(.figure-controls, .scene-keys, .turn) .button,
           .scene > .rule button:not(.menu *), [aria-label="Break something"]`,
          (dice.control - LEAVING) / (1 - LEAVING),
        );
  if (!control) return "nothing";
  const name = control.ariaLabel ?? control.textContent;

  if (control instanceof HTMLInputElement) {
    enter(control, dice.option * Number(control.max));
    return `${name} to ${control.value}`;
  }

  if (control.ariaHasPopup) {
    click(control);
    while (!root.querySelector(".menu button")) await new Promise(requestAnimationFrame);
    const item = pick(".menu button", dice.option);
    const label = item?.firstElementChild?.textContent;
    if (item) click(item);
    else click(control);
    while (root.querySelector(".menu button")) await new Promise(requestAnimationFrame);
    return `${control.closest(".figure") ? "figure setting " : ""}${name} to ${label}`;
  }

  const field = control.closest(".figure-controls")?.querySelector<HTMLInputElement>("input.field");
  if (field) {
    enter(field, dice.text);
    await new Promise(requestAnimationFrame);
  }
  click(control);
  return field ? `${name} "${dice.text}"` : name;
}

function advance(root: HTMLElement, seconds: number) {
  const slider = root.querySelector('[aria-label="Time"]:is(input, [role=slider])');
  if (slider instanceof HTMLInputElement) {
    // A figure's timeline covers a multiple of 30 s, so a long run waits longer.
    slider.valueAsNumber += seconds / 30;
    slider.dispatchEvent(new Event("input", { bubbles: true }));
    return;
  }

  for (let second = 0; second < seconds; second++)
    slider?.dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true, cancelable: true }));
}

/** Waits until nothing has been busy for two frames. One action can start another, and effects run after a frame. */
async function untilDrawn(root: HTMLElement) {
  for (let idleFrames = 0; idleFrames < 2;) {
    await new Promise(requestAnimationFrame);
    const isBusy = root.ariaBusy === "true" || root.querySelector('[aria-busy="true"]') !== null;
    idleFrames = isBusy ? 0 : idleFrames + 1;
  }
}
