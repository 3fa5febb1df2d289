import { Menu } from "./menu";

export interface Choice<T> {
  value: T;
  label?: string;
  note?: string;
  disabled?: string;
}

interface SettingProps<T> {
  /** The setting's name. The accessible name is "<name>: <label>". */
  name: string;
  value: T;
  choices: readonly (T | Choice<T>)[];
  /** If this returns the promise of a `Player` method, any error from that method is shown next to the setting. */
  onChange(value: T): unknown;
}

/** An editable value within the sentence that describes a scene's settings. Clicking it opens a menu. */
export function Setting<T extends string | number | boolean>({ name, value, choices, onChange }: SettingProps<T>) {
  const items = choices
    .map((choice): Choice<T> => (typeof choice === "object" ? choice : { value: choice }))
    .map((choice) => ({
      ...choice,
      label: choice.label ?? String(choice.value),
      isChosen: choice.value === value,
      run: () => choice.value !== value && onChange(choice.value),
    }));
  const word = items.find((item) => item.isChosen)?.label ?? String(value);
  return (
    <span class="unbroken">
      <Menu appearance="word" name={`${name}: ${word}`} items={items}>
        {word}
      </Menu>
    </span>
  );
}
