// Text measurement. SVG neither wraps nor truncates text, and system fonts vary in width.

/** The fonts of the text classes in `marks.css` and `cells.css`. */
const FONTS = {
  offset: "400 10px",
  caption: "400 12px",
  key: "600 12px",
  label: "400 13px",
  strong: "600 13px",
  name: "600 15px",
};
export type Font = keyof typeof FONTS;

const MAX_CACHED_WIDTHS = 2000;
const widths = new Map<string, number>();
const canvas = typeof document === "undefined" ? null : document.createElement("canvas").getContext("2d");
let family = "";

export function textWidth(text: string, font: Font = "caption"): number {
  // The page uses tabular digits but a canvas does not, so measure every digit as 0.
  const shape = text.replace(/\d/g, "0");
  let width = widths.get(font + shape);
  if (width === undefined && canvas) {
    family ||= getComputedStyle(document.body).fontFamily;
    canvas.font = `${FONTS[font]} ${family}`;
    width = Math.ceil(canvas.measureText(shape).width);
    if (widths.size >= MAX_CACHED_WIDTHS) widths.clear();
    widths.set(font + shape, width);
  }
  return width ?? text.length * 8;
}

/** Warms up the font cache while the simulation starts. The first use of each size and weight can take 50 ms. */
export function prepareFonts() {
  if (!canvas) return;
  const style = getComputedStyle(document.body);
  const pageFonts = ["narration", "title", "body"].map((token) => style.getPropertyValue(`--t-${token}`));
  for (const font of [...pageFonts, ...Object.values(FONTS).map((font) => `${font} ${style.fontFamily}`)]) {
    canvas.font = font;
    canvas.measureText("0");
  }
}

/**
 * Returns the first alternative that fits in `availableWidth`. If none fits, truncates the last one with an ellipsis.
 */
export function fit(alternatives: string | string[], availableWidth: number, font: Font = "caption"): string {
  const all = [alternatives].flat();
  const whole = all.find((text) => textWidth(text, font) <= availableWidth);
  if (whole !== undefined) return whole;
  const letters = [...(all.at(-1) ?? "")].slice(0, Math.max(0, availableWidth / 4));
  while (letters.length > 0 && textWidth(`${letters.join("")}…`, font) > availableWidth) letters.pop();

  // A number without its last digits or its unit would be false.
  const start = letters.join("").replace(/ \d[\d,.]*( \w*)?$/, "");
  return start && `${start}…`;
}

/** A name of up to this many characters is easier to recognize by its start. */
const SHORT_NAME_LENGTH = 14;

/** Shortens a name, but keeps what usually distinguishes it: the end of a long one, and the number of a short one. */
export function fitName(name: string, availableWidth: number, font: Font): string {
  let suffix = /(?<=.-)\d{1,3}$/.exec(name)?.[0] ?? "";
  if (name.length > SHORT_NAME_LENGTH) {
    const letters = [...name].slice(-SHORT_NAME_LENGTH);
    while (letters.length > 0 && textWidth(letters.join(""), font) > 0.6 * availableWidth) letters.shift();
    suffix = letters.join("");
  }

  const stem = name.slice(0, name.length - suffix.length);
  return fit([name, fit(stem, availableWidth - textWidth(suffix, font), font) + suffix], availableWidth, font);
}

/**
 * Like `fitName`, for one of several `names`. If it would then look like another, as the pods of one application do,
 * it is shown from the word in which they differ.
 */
export function fitDistinctName(name: string, names: string[], availableWidth: number, font: Font): string {
  const shortened = fitName(name, availableWidth, font);
  const twins = names.filter((other) => other !== name && fitName(other, availableWidth, font) === shortened);
  if (twins.length === 0) return shortened;

  // Drop the leading words that all twins share, and then more while the rest still looks like a twin's.
  let common = "";
  let lookalikes = twins;
  const fitRest = (text: string) => fit(common ? `…${text.slice(common.length)}` : text, availableWidth, font);
  for (const word of name.split(/(?<=[-._])/).slice(0, -1)) {
    const sharesWord = (other: string) => other.startsWith(common + word);
    if (!lookalikes.every(sharesWord)) {
      lookalikes = lookalikes.filter((other) => sharesWord(other) && fitRest(other) === fitRest(name));
      if (lookalikes.length === 0) break;
    }

    common += word;
  }
  return fitRest(name);
}
