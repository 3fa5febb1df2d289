import { useState } from "preact/hooks";

export interface SliderProps {
  /** The accessible name. */
  name: string;
  value: number;
  /** The values that the handle stops at. `value` is always one of the stops. */
  values: readonly number[];
  format(value: number): string;
  /** Called when the handle is released. The handle stays in place until a returned promise resolves. */
  onChange(value: number): unknown;
}

export function Slider({ name, value, values, format, onChange }: SliderProps) {
  const [dragged, setDragged] = useState<number | null>(null);
  const stops = [...new Set([...values, value])].sort((a, b) => a - b);
  const shown = dragged ?? value;
  const valueOf = (input: HTMLInputElement) => stops[input.valueAsNumber] ?? value;
  const commit = async (chosen: number) => {
    await onChange(chosen);
    setDragged((latest) => (latest === chosen ? null : latest));
  };
  return (
    <span class="slider" title={name}>
      <input
        type="range"
        max={stops.length - 1}
        value={stops.indexOf(shown)}
        aria-label={name}
        aria-valuetext={format(shown)}
        onInput={({ currentTarget }) => setDragged(valueOf(currentTarget))}
        onChange={({ currentTarget }) => commit(valueOf(currentTarget))}
      />
      <span aria-hidden="true">{format(shown)}</span>
    </span>
  );
}
