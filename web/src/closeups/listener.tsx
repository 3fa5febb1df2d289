import type { Id } from "../contract";
import { Pick } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Diamond } from "../marks/shapes";

interface ListenerProps extends Point {
  id: Id;
  name: string;
  /** From long to short. */
  words: string[];
  /** The `y` of each ring that it hears, from the top. */
  rings: number[];
  width: number;
  isGone: boolean;
  isInk: boolean;
}

/** The controller or a coordinator, at the foot of the line through the rings. */
export function Listener({ id, name, words, rings, x, y, width, isGone, isInk }: ListenerProps) {
  const wordsX = x + 24 + textWidth(name, "name");
  const caption = fit(words, width - wordsX);
  return (
    <>
      <path class="pulse" d={rings.map((ring, index) => `M${x} ${ring + 7}V${(rings[index + 1] ?? y) - 7}`).join("")} />
      <Pick id={id} label={`${name}, ${words[0]}`} box={{ x: 0, y: y - 15, width: wordsX + textWidth(caption) + 10, height: 30 }}>
        <Diamond x={x} y={y} look={isGone ? "ring-empty" : isInk ? "told-fill" : "decider"} />
        <text class="name" x={x + 16} y={y + 5}>
          {name}
        </text>
        <text class={isGone ? "bad" : isInk ? "now" : undefined} x={wordsX} y={y + 5}>
          {caption}
        </text>
      </Pick>
    </>
  );
}
