// The versions of the Avro schema `Order`, and the bytes that a serializer writes for them.

import type { OrderSchema } from "../../contract";

export const SCHEMAS: { value: OrderSchema; label: string; note: string; example: string }[] = [
  { value: "base", label: "base", note: "id: string, amount: int", example: '{"id":"a1","amount":42}' },
  {
    value: "optional_field",
    label: "optional field",
    note: "adds coupon with a default: backward compatible",
    example: '{"id":"a1","amount":42,"coupon":null}',
  },
  {
    value: "required_field",
    label: "required field",
    note: "adds currency without a default: cannot read base records",
    example: '{"id":"a1","amount":42,"currency":"EUR"}',
  },
  {
    value: "changed_type",
    label: "changed type",
    note: "amount becomes a string: cannot read base records",
    example: '{"id":"a1","amount":"42"}',
  },
];

/** Returns a value that is valid for `schema`. */
export const exampleValue = (schema: OrderSchema | null) =>
  SCHEMAS.find(({ value }) => value === schema)?.example ?? "2 coffees";

/** A value that matches none of the versions. */
export const INVALID_VALUE = '{"id":"a1"}';

/** The length of the wire format's header: the magic byte and the schema id. */
export const HEADER_BYTES = 5;

export const utf8 = (text: string) => [...new TextEncoder().encode(text)];

export const schemaIdBytes = (id: number) => [24, 16, 8, 0].map((shift) => (id >>> shift) & 0xff);

/**
 * Encodes an `Order` as Avro for display, because events carry only the encoded length. Returns `null` if `json` is not
 * an `Order`.
 */
export function avroBytes(json: string, schema?: OrderSchema): number[] | null {
  try {
    const { id, amount, coupon, currency } = JSON.parse(json) as Record<string, unknown>;
    // A union is encoded as the index of its branch, followed by the value.
    const optional = coupon == null ? [0] : [1, coupon];
    const added = schema === "optional_field" ? optional : schema === "required_field" ? [currency] : [];
    return [id, amount, ...added].flatMap(encode);
  } catch {
    return null;
  }
}

function encode(value: unknown): number[] {
  if (typeof value === "string") return [...encode(utf8(value).length), ...utf8(value)];
  if (typeof value !== "number") throw new TypeError("An order contains only strings and numbers.");
  // Zigzag encoding, in groups of seven bits.
  const bytes = [];
  let rest = ((value << 1) ^ (value >> 31)) >>> 0;
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return [...bytes, rest];
}
