// The building blocks of the controls inside a drawing.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Slider, type SliderProps } from "../controls/slider";
import type { Point } from "./geometry";

/** The distance between the centers of adjacent buttons, which is also the size of a button's clickable area. */
export const BUTTON_PITCH = 24;
export const SLIDER_WIDTH = 132;
const SLIDER_HEIGHT = 20;

const ICONS = {
  power: "M0-5.5v5M-3.2-3.3a4.7 4.7 0 1 0 6.4 0",
  cut: "M-3.5-5.5 2 2.2M3.5-5.5-2 2.2M-1.4 3.6a1.7 1.7 0 1 0 0 .01M4.8 3.6a1.7 1.7 0 1 0 0 .01",
  slow: "M-3.5-5h7L-3.5 5h7z",
  add: "M-4 0h8M0-4v8",
  remove: "M-4 0h8",
};

/**
 * Groups the controls of one entity. Place it directly after the entity's `Selectable`: Tab then leads from the entity
 * through its controls.
 */
export const Controls = ({ children }: { children: ComponentChildren }) => <g class="controls">{children}</g>;

interface DrawnButtonProps extends Point {
  icon: keyof typeof ICONS;
  name: string;
  /** The tooltip, which says what a click does. Default: `name`. */
  hint?: string;
  /** Makes the button a switch. */
  isOn?: boolean;
  /** Whether the switch's position is a fault. */
  isFaulty?: boolean;
  onClick(): Promise<unknown>;
}

/** A round button, centered on a point. It looks pressed until `onClick` resolves. */
export function DrawnButton({ x, y, icon, name, hint = name, isOn, isFaulty, onClick }: DrawnButtonProps) {
  const [pending, setPending] = useState(0);
  const press = () => {
    setPending((count) => count + 1);
    void onClick().finally(() => setPending((count) => count - 1));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    press();
  };
  return (
    <g
      class={isFaulty ? "drawn-button faulty" : "drawn-button"}
      transform={`translate(${x} ${y})`}
      role={isOn === undefined ? "button" : "switch"}
      aria-label={name}
      aria-checked={isOn}
      aria-busy={pending > 0}
      onClick={press}
      onKeyDown={onKeyDown}
      // A click does not take the focus, so that Space still toggles playback.
      onMouseDown={(event) => event.preventDefault()}
    >
      <title>{hint}</title>
      <rect x={-BUTTON_PITCH / 2} y={-BUTTON_PITCH / 2} width={BUTTON_PITCH} height={BUTTON_PITCH} />
      <circle r={9} />
      <path d={ICONS[icon]} />
    </g>
  );
}

/** A slider. `x` is its left edge, and `y` is its vertical center. */
export function DrawnSlider({ x, y, ...slider }: Point & SliderProps) {
  return (
    <foreignObject x={x} y={y - SLIDER_HEIGHT / 2} width={SLIDER_WIDTH} height={SLIDER_HEIGHT}>
      <Slider {...slider} />
    </foreignObject>
  );
}
