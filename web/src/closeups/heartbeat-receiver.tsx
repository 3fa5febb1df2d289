import type { Id } from "../contract";
import { Selectable } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Diamond } from "../marks/shapes";

interface HeartbeatReceiverProps extends Point {
  id: Id;
  name: string;
  /** Alternative captions, longest first. */
  words: string[];
  /** The `y` coordinate of each heartbeat sender's session countdown ring, top to bottom. */
  rings: number[];
  width: number;
  isDown: boolean;
  isHighlighted: boolean;
}

/** Draws the controller or a coordinator, with a line to the session rings of its brokers or members. */
export function HeartbeatReceiver({
  id,
  name,
  words,
  rings,
  x,
  y,
  width,
  isDown,
  isHighlighted,
}: HeartbeatReceiverProps) {
  const captionX = x + 24 + textWidth(name, "name");
  const caption = fit(words, width - captionX);
  return (
    <>
      <path
        class="pulse"
        data-word="Heartbeat"
        d={rings.map((ring, index) => `M${x} ${ring + 7}V${(rings[index + 1] ?? y) - 7}`).join("")}
      />
      <Selectable
        id={id}
        label={`${name}, ${words[0]}`}
        box={{ x: 0, y: y - 15, width: captionX + textWidth(caption) + 10, height: 30 }}
      >
        <Diamond x={x} y={y} appearance={isDown ? "ring-empty" : isHighlighted ? "highlight-fill" : "control-role"} />
        <text class="name" x={x + 16} y={y + 5}>
          {name}
        </text>
        <text class={isDown ? "bad" : isHighlighted ? "now" : undefined} x={captionX} y={y + 5}>
          {caption}
        </text>
      </Selectable>
    </>
  );
}
