const MARGIN = 24;
/** Characters that may occur in a record key but cannot be represented in XML. */
const NOT_XML = /[^\t\n\r -\ufffd]/g;

/** CSS properties that are copied to attributes, because the exported file has no style sheets. */
const PAINT = [
  ..."fill fill-opacity opacity paint-order".split(" "),
  ..."stroke stroke-width stroke-dasharray stroke-dashoffset stroke-linecap stroke-linejoin".split(" "),
];
const TYPE = "font-family font-size font-weight text-anchor text-decoration".split(" ");

/** Returns the stage's drawings, stacked vertically, as an SVG document in the current theme. */
export function stagePicture(): string {
  const drawings = document.querySelectorAll<SVGSVGElement>(".stage svg.drawing");
  if (drawings.length === 0) throw new Error("Text mode has no drawing to export. Press T to leave it.");
  const page = getComputedStyle(document.body);
  const parts = [...document.querySelectorAll("pattern")].map(withInlineStyles);
  let [width, y] = [0, MARGIN];
  for (const drawing of drawings) {
    const name = drawing.closest("section")?.ariaLabel;
    if (name)
      parts.push(element("text", { x: MARGIN, y: (y += 16), fill: page.color, "font-family": page.fontFamily }, name));
    parts.push(element("g", { transform: `translate(${MARGIN} ${y})` }, ...withInlineStyles(drawing).children));
    width = Math.max(width, drawing.width.baseVal.value + 2 * MARGIN);
    y += drawing.height.baseVal.value + MARGIN;
  }
  const title = element("title", {}, document.querySelector("h1")?.textContent ?? "");
  const paper = element("rect", { width, height: y, fill: page.backgroundColor });
  const picture = element("svg", { width, height: y, viewBox: `0 0 ${width} ${y}` }, title, paper, ...parts);
  return new XMLSerializer().serializeToString(picture).replace(NOT_XML, "\ufffd");
}

/** Clones an element with its computed styles as attributes, omitting animated marks and controls. */
function withInlineStyles(original: Element): Element {
  const style = getComputedStyle(original);
  const own = [...original.attributes].filter(
    ({ name }) => !/^(class|style|role|tabindex|aria-.*|data-.*)$/.test(name),
  );
  const styleNames = [
    ...PAINT,
    ...(original.closest("text") ? TYPE : []),
    ...(style.transform === "none" ? [] : ["transform"]),
  ];
  return element(
    original.tagName,
    Object.fromEntries([
      ...own.map(({ name, value }) => [name, value]),
      ...styleNames.map((name) => [name, style.getPropertyValue(name)]),
    ]),
    ...[...original.childNodes].map((node) =>
      node instanceof Element ? (node.matches(".flight, .controls") ? "" : withInlineStyles(node)) : node.cloneNode(),
    ),
  );
}

function element(tag: string, attributes: Record<string, string | number>, ...children: (Node | string)[]): Element {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, String(value));
  made.append(...children);
  return made;
}
