import type { Payload, RecordView } from "../api/schema";
import { bytes, integer } from "../format";
import { isNarrow } from "../ui/narrow";
import type { Column } from "../ui/table";
import { recordLink } from "./link";
import { InlinePayload, inlineLength } from "./payload";
import { timestampOf } from "./record";

const CHARACTER_PX = 7.6;
const PADDING_PX = 38;
/** Longer keys take two lines, to leave room for the values. */
const MAX_KEY_LINE_PX = 320;
const MAX_NARROW_KEY_PX = 170;
const MAX_FIELD_PX = 320;
const ZONE = / (UTC|[+-]\d\d:\d\d)$/;

/** Returns the columns of the record table, sized to fit `records`. `fields` are the names of the additional ones. */
export function columnsOf(topic: string, fields: string[], records: RecordView[]): Column<RecordView>[] {
  const widthOf = (name: string, payload: (record: RecordView) => Payload | null | undefined) =>
    PADDING_PX + Math.ceil(CHARACTER_PX * Math.max(name.length, ...records.map((it) => inlineLength(payload(it)))));
  const key_px = widthOf("Key", (it) => it.key);
  const wrappedKey_px =
    key_px > MAX_KEY_LINE_PX ? Math.max(MAX_KEY_LINE_PX, Math.ceil(key_px / 2) + PADDING_PX) : key_px;
  return [
    { ...timestampColumn(records), isSecondary: true },
    { name: "Partition", width: 72, isNumeric: true, isSecondary: true, cell: ({ partition }) => partition },
    {
      name: "Offset",
      isSecondary: true,
      width: 24 + 10 * Math.max(4, ...records.map(({ offset }) => offset.length)),
      isNumeric: true,
      cell: ({ partition, offset }) => (
        <a class="link" href={recordLink(topic, partition, offset)}>
          {integer(offset)}
        </a>
      ),
    },
    {
      name: "Key",
      width: isNarrow.value ? Math.min(key_px, MAX_NARROW_KEY_PX) : wrappedKey_px,
      cell: ({ key }) => (
        <div class="two-lines">
          <InlinePayload payload={key} />
        </div>
      ),
    },
    ...fields.map((name, index) => ({
      name,
      width: Math.min(
        widthOf(name, (it) => it.columns[index]),
        MAX_FIELD_PX,
      ),
      cell: ({ columns }: RecordView) => <InlinePayload payload={columns[index] ?? null} />,
    })),
    {
      name: "Value",
      cell: ({ value, transaction }) => (
        <>
          {transaction && transaction !== "committed" && <span class="tag bad">{transaction}</span>}
          <InlinePayload payload={value} absent="tombstone" />
        </>
      ),
    },
    {
      name: "Size",
      width: 90,
      isNumeric: true,
      cell: ({ value }) => bytes(value?.size_bytes),
      hint: "The size of the value",
      isSecondary: true,
    },
  ];
}

/** Names the time zone once, in the heading, unless its offset differs between the records. */
function timestampColumn(records: RecordView[]): Column<RecordView> {
  const zones = new Set(records.flatMap((it) => ZONE.exec(timestampOf(it))?.[1] ?? []));
  if (zones.size > 1) return { name: "Timestamp", width: 256, cell: timestampOf };
  const name = ["Timestamp", ...[...zones].map((zone) => `(${zone === "UTC" ? zone : `UTC${zone}`})`)].join(" ");
  return { name, width: 200, cell: (it) => timestampOf(it).replace(ZONE, "") };
}
