import type { ComponentChildren } from "preact";
import { KeyName } from "../marks/key";
import { lastOf, ofKind } from "../simulation/view";
import { count } from "../text/format";
import type { DrawingProps } from "./figure";
import { Logs } from "./logs";
import "./record-parts.css";

/** Draws a log, and the parts of the record that was sent last. */
export function RecordParts({ moment }: DrawingProps) {
  const sent = lastOf(moment.pastEvents, "producer.send");
  if (!sent) return null;
  const { key, value, headers, timestamp_ms } = sent.d;
  const [rec] = sent.recs;
  const sizes = ofKind(moment.pastEvents, "producer.serialized").find(({ recs }) => recs[0] === rec)?.d;
  const offset = moment.partition(0).replicas[0]?.tail.find((cell) => cell.rec === rec)?.offset;
  const bytes = (size?: number | null) => (size == null ? "" : count(size, "byte"));
  return (
    <>
      <Logs moment={moment} highlight={`rec:${rec}`} />
      <dl class="record-parts">
        <Part name="Offset" note="from the broker">
          {offset ?? "none yet"}
        </Part>
        <Part name="Key" note={bytes(sizes?.key_bytes)}>
          <KeyName name={key} />
        </Part>
        <Part name="Value" note={bytes(sizes?.value_bytes)}>
          {value ?? "null"}
        </Part>
        <Part name="Timestamp" note="from the producer">
          {timestamp_ms}
        </Part>
        <Part name="Headers">{headers.map(({ key, value }) => `${key}=${value}`).join(" ")}</Part>
      </dl>
    </>
  );
}

function Part({ name, note, children }: { name: string; note?: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>
        <b>{name}</b> {note}
      </dt>
      <dd>{children}</dd>
    </div>
  );
}
