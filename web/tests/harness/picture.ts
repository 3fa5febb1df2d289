// Reads what a figure or a scene has drawn. It uses only the DOM, so it sees what the reader sees.

import type { Claim } from "../../src/simulation/claim";

export interface DrawnCell {
  /** The record's serial number. `null` for a marker, and for a cell whose record is unknown. */
  rec: string | null;
  offset: number | null;
  key: string | null;
  /** The text that stands for the key. */
  symbol: string;
  classes: string[];
  x: number;
}

/** A broker, a log, a client or a row of a drawing. */
export interface DrawnEntity {
  id: string;
  label: string;
  text: string;
  cells: DrawnCell[];
  /** The left edges of the records that a group has received, and whether it could read them. */
  received: { x: number; text: string }[];
  /** The red outlines of a log's unreadable or duplicate records. */
  flawed: { x: number }[];
  /** The committed offsets that point into a log. */
  bookmarks: { x: number; text: string }[];
}

export interface Picture {
  claims: Claim[];
  seconds: number;
  /** The caption or the narration, and the sentences about the settings. */
  prose: string;
  /** All text in the drawing, and its accessible names. */
  text: string;
  entities: DrawnEntity[];
  /** The text of the elements with a test id. */
  readouts: Record<string, string>;
  /** The accessible names of the settings, such as `Partitions: 3`. */
  settings: string[];
  /** Whether each switch is on, by its name. */
  switches: Record<string, boolean>;
  /** What is wrong with the drawing whatever it teaches. */
  defects: string[];
}

/** Runs in the browser. */
export function readPicture(root: HTMLElement): Picture {
  const all = (selector: string, within: Element = root) =>
    [...within.querySelectorAll(selector)].filter((element) => !element.closest(".spacer, .panel"));
  const textOf = (elements: Element[]) => elements.map(({ textContent }) => textContent).join(" | ");
  const boxOf = (element: Element) => element.getBoundingClientRect();
  const placed = (element: Element) => ({ x: boxOf(element.firstElementChild!).x, text: element.textContent });

  const readCell = (cell: Element): DrawnCell => {
    const [, offset, key] = /^Offset (\d+): (.*?)(?:, tombstone)?\. Drag/.exec(textOf(all("title", cell))) ?? [];
    return {
      rec: cell.getAttribute("data-rec"),
      offset: offset === undefined ? null : Number(offset),
      key: key === undefined || key === "no key" ? null : key,
      symbol: textOf(all(".cell-key", cell)),
      classes: [...cell.classList],
      x: boxOf(cell.querySelector(".face")!).x,
    };
  };

  const overlaps = (one: DOMRect, other: DOMRect) =>
    Math.min(one.right, other.right) - Math.max(one.left, other.left) > 2 &&
    Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 2;
  const words = all(".drawing text").filter(({ textContent }) => textContent);
  const buttons = all(".drawn-button circle").map(boxOf);
  // A message's name travels with it, above everything else.
  const fixed = words.filter((word) => !word.closest(".messages"));
  const covered = fixed.filter((word) => buttons.some((button) => overlaps(button, boxOf(word))));
  const cut = words.filter(({ textContent }) => / [\d.,]+ ?…$/.test(textContent));
  const outside = all(".drawing .cell").filter((cell) => boxOf(cell).right > boxOf(cell.closest("svg")!).right + 2);

  const names = all(".drawing, .drawing [aria-label]").map(({ ariaLabel }) => ariaLabel);
  return {
    claims: root.dataset.claims!.split(";") as Claim[],
    seconds: parseFloat(textOf(all(".elapsed, [data-testid=clock]"))),
    prose: textOf(all("figcaption > p, .narration, .rule")),
    text: [textOf(words), ...names].join(" | "),
    entities: all(".drawing :is(.pick, [role=img])").map((entity) => ({
      id: entity.getAttribute("data-id") ?? "",
      label: entity.ariaLabel ?? "",
      text: textOf(all("text", entity)),
      cells: all(".cell", entity).map(readCell),
      received: all(".pipeline-received", entity).map((mark) => ({ ...placed(mark), x: boxOf(mark).x })),
      flawed: all(".pipeline-flawed", entity).map((outline) => ({ x: boxOf(outline).x })),
      bookmarks: all(".bookmark", entity).map(placed),
    })),
    readouts: Object.fromEntries(
      all(".drawing [data-testid]").map((element) => [element.getAttribute("data-testid")!, element.textContent]),
    ),
    settings: all(".rule .word").flatMap(({ ariaLabel }) => ariaLabel ?? []),
    switches: Object.fromEntries(all("[role=switch]").map((it) => [it.ariaLabel!, it.ariaChecked === "true"])),
    defects: [
      ...covered.map(({ textContent }) => `A button covers "${textContent}"`),
      ...cut.map(({ textContent }) => `"${textContent}" has lost its unit`),
      ...outside.slice(0, 1).map(() => "A record is outside the drawing"),
      ...all(".bad[role=alert]").map(({ textContent }) => textContent),
    ],
  };
}
