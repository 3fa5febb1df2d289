import { capitalize } from "../../text/format";
import type { RecordView } from "../api/schema";
import { useApi } from "../api/use-api";
import { dateTime, integer } from "../format";
import { url } from "../router";
import { CopyButton } from "../../controls/command";
import { Loaded } from "../ui/loaded";
import { Section } from "../ui/page";
import { recordLink } from "./link";
import { InlinePayload, PayloadSection } from "./payload";

/** Formats a record's timestamp. A producer can set any 64-bit value, so an out-of-range one is shown as a number. */
export const timestampOf = ({ timestamp_ms }: RecordView) =>
  timestamp_ms !== null && Number.isSafeInteger(Number(timestamp_ms))
    ? dateTime(Number(timestamp_ms), "ms")
    : integer(timestamp_ms);

/** Loads and shows the first record at or after `offset`. */
export function RecordDetails({
  topic,
  partition,
  offset,
}: {
  topic: string;
  partition: number | string;
  offset: string;
}) {
  const resource = useApi<RecordView>(url`record?topic=${topic}&partition=${partition}&offset=${offset}`, null);
  return (
    <Loaded resource={resource}>
      {(record) => (
        <div class="stack record-details">
          {record.offset !== offset && (
            <p class="callout">
              Offset {integer(offset)} holds a transaction marker, or its record has been deleted. This is the next
              record.
            </p>
          )}
          <Heading topic={topic} record={record} />
          <PayloadSection title="Key" payload={record.key} />
          <PayloadSection title="Value" payload={record.value} absent="tombstone">
            <a
              class="button small"
              download={`${topic}-${partition}-${record.offset}.bin`}
              href={url`api/v1/console/record/value?topic=${topic}&partition=${partition}&offset=${record.offset}`}
            >
              Download
            </a>
          </PayloadSection>
          {record.header_count > 0 && <Headers record={record} />}
        </div>
      )}
    </Loaded>
  );
}

function Heading({ topic, record }: { topic: string; record: RecordView }) {
  const { partition, offset, transaction } = record;
  return (
    <div class="toolbar">
      <b>
        Partition {partition}, offset {integer(offset)}
      </b>
      <span class="muted">{timestampOf(record)}</span>
      {transaction && (
        <span class={transaction === "aborted" ? "tag bad" : "tag"}>{capitalize(transaction)} transaction</span>
      )}
      <div class="actions">
        <CopyButton label="Copy link" text={new URL(recordLink(topic, partition, offset), document.baseURI).href} />
        <a class="button small" href={recordLink(topic, partition, BigInt(offset) + 1n)}>
          Next record
        </a>
      </div>
    </div>
  );
}

function Headers({ record: { headers, header_count } }: { record: RecordView }) {
  return (
    <Section
      title="Headers"
      aside={header_count > headers.length && `The first ${headers.length} of ${integer(header_count)}`}
    >
      <dl class="box record-pairs">
        {headers.map(({ key, value }) => (
          <div>
            <dt>
              <InlinePayload payload={key} />
            </dt>
            <dd>
              <InlinePayload payload={value} />
            </dd>
          </div>
        ))}
      </dl>
    </Section>
  );
}
