// The formats in which records are read. They are in the URL, so that a link shows the same text.

import { queryParam, setQuery } from "../router";

/** The formats that can be both read and produced. */
export const PLAIN_FORMATS = [
  ["text", "Text"],
  ["json", "JSON"],
  ["hex", "Hexadecimal"],
  ["base64", "Base64"],
  ["int16", "16-bit integer"],
  ["int32", "32-bit integer"],
  ["int64", "64-bit integer"],
  ["float", "Float"],
  ["double", "Double"],
  ["uuid", "UUID (16 bytes)"],
] as const;

/** The formats of a header's value. */
export const HEADER_FORMATS = [["", "Automatic"], ...PLAIN_FORMATS] as const;
/** The formats of a key or a value. */
export const FORMATS = [...HEADER_FORMATS, ["connect", "Connect JSON"], ["schema", "Schema, by its id"]] as const;

/** Returns the formats in the URL, under the names that the API uses too. */
export const formatsFromUrl = () => ({
  key_format: queryParam("key_format") || undefined,
  value_format: queryParam("value_format") || undefined,
  header_formats: queryParam("header_formats") || undefined,
});

/** Chooses the format of the key or the value, beside its text. */
export function FormatMenu({ field }: { field: "key" | "value" }) {
  const [param, value] = [`${field}_format`, queryParam(`${field}_format`)];
  const custom = FORMATS.some(([name]) => name === value) ? [] : [[value, value] as const];
  const options = [...FORMATS, ...custom];
  return <Menu label={`Show the ${field} as`} {...{ options, value }} onChange={(it) => setQuery({ [param]: it })} />;
}

/** Chooses the format of the headers with this name. */
export function HeaderFormatMenu({ name }: { name: string }) {
  const pairs = queryParam("header_formats").split(",").filter(Boolean);
  const isOwn = (pair: string) => pair.slice(0, pair.lastIndexOf("=")) === name;
  const value = pairs.findLast(isOwn)?.slice(name.length + 1) ?? "";
  const onChange = (format: string) =>
    setQuery({
      header_formats: [...pairs.filter((it) => !isOwn(it)), ...(format ? [`${name}=${format}`] : [])].join(),
    });
  // The list of formats cannot hold such a name.
  if (name.includes(",") || name !== name.trim()) return null;
  return <Menu label={`Show ${name} as`} options={HEADER_FORMATS} {...{ value, onChange }} />;
}

function Menu(props: {
  label: string;
  options: readonly (readonly [string, string])[];
  value: string;
  onChange(value: string): void;
}) {
  const { label, options, value, onChange } = props;
  return (
    <select class="format-menu" aria-label={label} value={value} onChange={(it) => onChange(it.currentTarget.value)}>
      {options.map(([name, text]) => (
        <option value={name}>{text}</option>
      ))}
    </select>
  );
}
