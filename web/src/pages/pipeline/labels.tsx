import { fit, textWidth } from "../../marks/measure";

/** A label for a point on a horizontal axis. */
export interface AxisLabel {
  x: number;
  /** Alternative texts, longest first. */
  texts: string[];
  /** The glossary term that the label names. */
  word?: string;
  isHighlighted?: boolean;
}

interface Placed extends AxisLabel {
  text: string;
}

const SPACE = 10;

/** Draws the labels of one or two points on one line, between `from` and `to`. They never overlap or cover a point. */
export function AxisLabels({ labels, y, from, to }: { labels: AxisLabel[]; y: number; from: number; to: number }) {
  const sorted = labels.toSorted((a, b) => a.x - b.x);
  return (
    <>
      {(place(sorted, from, to) ?? squeeze(sorted, from, to)).map((label) => (
        <text class={label.isHighlighted ? "now" : undefined} x={label.x} y={y} data-word={label.word}>
          {label.text}
        </text>
      ))}
    </>
  );
}

/**
 * Puts each label beside its own point, shortening the label if necessary. If that fails, puts the labels together to
 * the left or right of the two points.
 */
function place(labels: AxisLabel[], from: number, to: number): Placed[] | undefined {
  const points = labels.map(({ x }) => x);
  const [a = from, b = a] = points;
  const after = (x: number) => Math.max(from, x + SPACE);
  const before = (x: number, width: number) => x - SPACE - width;
  const beside = (first: number, second: number) => [
    [before(a, first), after(b)],
    [after(a), after(b)],
    [before(a, first), before(b, second)],
    [after(a), before(b, second)],
  ];
  const aside = (first: number, second: number) => [
    [after(b), after(after(b) + first)],
    [before(before(a, second), first), before(a, second)],
  ];
  const alone = (width: number) => [[after(a)], [before(a, width)]];
  const fits = ({ x, text }: Placed, index: number, all: Placed[]) => {
    const right = x + textWidth(text);
    const limit = Math.min(to, (all[index + 1]?.x ?? Infinity) - SPACE);
    return x >= from && right <= limit && points.every((point) => point <= x - SPACE || point >= right + SPACE);
  };
  const wordings = (labels[1]?.texts ?? [""]).flatMap((second) =>
    (labels[0]?.texts ?? []).map((first) => [first, second] as const),
  );
  return (labels.length === 1 ? [alone] : [beside, aside])
    .flatMap((positions) =>
      wordings.flatMap((texts) =>
        positions(textWidth(texts[0]), textWidth(texts[1])).map((lefts) =>
          labels.map((label, index) => ({ ...label, x: lefts[index] ?? from, text: texts[index] ?? "" })),
        ),
      ),
    )
    .find((placed) => placed.every(fits));
}

/** Joins the labels, and truncates the result to fit on whichever side of the points has more space. */
function squeeze(labels: AxisLabel[], from: number, to: number): Placed[] {
  const [a, b] = [labels[0]?.x ?? from, labels.at(-1)?.x ?? from];
  const [x, right] = a - from > to - b ? [from, a - SPACE] : [Math.max(from, b + SPACE), to];
  return [{ x, texts: [], text: fit(labels.map(({ texts }) => texts.at(-1)).join(", "), right - x) }];
}

interface TitleProps {
  x: number;
  y: number;
  width: number;
  name: string;
  /** Alternative descriptions of the entity, longest first. */
  kinds: string[];
  isHighlighted?: boolean;
}

/** An entity's name, followed by what kind of entity it is. */
export function Title({ x, y, width, name, kinds, isHighlighted }: TitleProps) {
  const shown = fit(name, width, "name");
  return (
    <text x={x} y={y}>
      <tspan class={isHighlighted ? "name now" : "name"}>{shown}</tspan>
      <tspan dx={6}>{fit([...kinds, ""], width - textWidth(shown, "name") - 6)}</tspan>
    </text>
  );
}
