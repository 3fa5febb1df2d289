// Labeled form controls, and the filters of a list.

import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";
import { queryParam, setQuery } from "../router";
import { Icon } from "./icon";

interface FieldProps<Value> {
  label: ComponentChildren;
  value: Value;
  onChange(value: Value): void;
  hint?: ComponentChildren;
}

interface TextFieldProps extends FieldProps<string> {
  type?: "text" | "number" | "password";
  placeholder?: string;
  autocomplete?: string;
  required?: boolean;
  min?: number;
  /** Makes the field a text area with this many lines. */
  rows?: number;
}

/** A text input or text area. */
export function TextField({ label, hint, onChange, rows, type = "text", ...rest }: TextFieldProps) {
  const id = useId();
  const attributes = {
    id,
    class: "field",
    autocomplete: "off",
    spellcheck: false,
    "aria-describedby": hint ? `${id}-hint` : undefined,
    onInput: (event: { currentTarget: { value: string } }) => onChange(event.currentTarget.value),
    ...rest,
  };
  return (
    <Labeled id={id} label={label} hint={hint}>
      {/* The cast is needed because Preact does not accept a union of input types. */}
      {rows ? <textarea rows={rows} {...attributes} /> : <input type={type as "text"} {...attributes} />}
    </Labeled>
  );
}

/** A drop-down list. An option is a value, or a value and its label. */
export function SelectField<Value extends string>(
  props: FieldProps<Value> & { options: readonly (Value | readonly [Value, string])[] },
) {
  const { label, hint, value, options, onChange } = props;
  const id = useId();
  return (
    <Labeled id={id} label={label} hint={hint}>
      <select id={id} class="field" value={value} onChange={(event) => onChange(event.currentTarget.value as Value)}>
        {options.map((option) => {
          const [value, text] = typeof option === "string" ? [option, option] : option;
          return <option value={value}>{text}</option>;
        })}
      </select>
    </Labeled>
  );
}

/** A checkbox, followed by its label. */
export function Checkbox({ label, value, onChange }: Omit<FieldProps<boolean>, "hint">) {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

/** A checkbox that sets the query parameter `param` while it is checked. */
export function QueryCheckbox({ label, param }: { label: string; param: string }) {
  return (
    <Checkbox label={label} value={Boolean(queryParam(param))} onChange={(on) => setQuery({ [param]: on || null })} />
  );
}

/** The page's search box, which edits the query parameter `q`. Use `searched` to filter rows by `q`. */
export function Search({ label }: { label: string }) {
  return (
    <div class="search">
      <Icon name="search" />
      <input
        class="field"
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        value={queryParam("q")}
        onInput={(event) => setQuery({ q: event.currentTarget.value })}
      />
    </div>
  );
}

/** Returns the rows whose text contains every word in the page's search box, ignoring case. */
export function searched<Row>(rows: Row[], textOf: (row: Row) => string): Row[] {
  const words = queryParam("q").toLowerCase().match(/\S+/g);
  return words ? rows.filter((row) => words.every((word) => textOf(row).toLowerCase().includes(word))) : rows;
}

function Labeled(props: {
  id: string;
  label: ComponentChildren;
  hint: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <div class="labeled">
      <label for={props.id}>{props.label}</label>
      {props.children}
      {props.hint && <small id={`${props.id}-hint`}>{props.hint}</small>}
    </div>
  );
}
