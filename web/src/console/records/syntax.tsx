import { Dialog } from "../ui/dialog";

const EXAMPLES = {
  "green tea": "This text is in the key, the value or a header.",
  "key = order-7": "The key is exactly this.",
  'value ~ "green tea"': "The value contains this text.",
  "value.items.0.price >= 10": "A field of a JSON, Avro or Protobuf value.",
  'value."a.b" = 1': "Quote a field name that has a dot, a space or an operator.",
  "value.paid_at > 2026-03-01T12:00Z": "Numbers and times are compared by their values.",
  "key = 0x00ff": "The stored bytes, in hexadecimal.",
  "header.source != web": "No header named source has this value.",
  "value = null": "Tombstones. An absent field is also null.",
  "key ~ eu- and value.total < 5": "Both conditions hold.",
  'not (key = a or "green tea")': "Neither holds. Among conditions, text to search for is in quotes.",
  '"tea or coffee"': "Quote text that resembles conditions.",
};

/** Explains filters by example. */
export function SyntaxDialog() {
  return (
    <Dialog title="Filter syntax" isWide>
      <dl class="record-pairs">
        {Object.entries(EXAMPLES).map(([filter, meaning]) => (
          <div>
            <dt>
              <code>{filter}</code>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
