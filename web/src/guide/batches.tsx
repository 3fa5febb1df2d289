import { RecordCell } from "../marks/cell";
import { Drawing, Sized } from "../marks/drawing";
import { ofKind } from "../simulation/view";
import { count, duration } from "../text/format";
import type { DrawingProps } from "./figure";
import type { Moment } from "./script";

/** The size of a record batch's header. */
export const HEADER_BYTES = 61;
/** A row is as wide as a batch of this size. Larger batches shrink the scale. */
const ROW_BYTES = 480;
const [SENT_ROWS, ROW, BAR] = [4, 50, 24];

interface Batch {
  recs: number[];
  bytes: number;
  waited_us: number;
}

/** Returns the latest batches that the producer has sent, newest first. */
export function sentBatches({ pastEvents }: Moment): Batch[] {
  const sizes = new Map(ofKind(pastEvents, "producer.batched").map(({ d }) => [d.batch, d.bytes]));
  return ofKind(pastEvents, "producer.request")
    .flatMap(({ recs, d }) => {
      const bytes = sizes.get(d.batch);
      return bytes && d.attempt === 1 ? [{ recs, bytes, waited_us: d.age_us }] : [];
    })
    .slice(-SENT_ROWS)
    .reverse();
}

/** Draws the batch that the producer is filling and the latest ones that it has sent, with their sizes to scale. */
export function Batches({ moment }: DrawingProps) {
  const open = moment.state.producers[0]?.batches.find(({ attempt }) => attempt === 0);
  const sent = sentBatches(moment);
  const filling = open && { ...open, waited_us: moment.t_us - open.opened_us };
  const widest = Math.max(ROW_BYTES, open?.bytes ?? 0, ...sent.map(({ bytes }) => bytes));
  const keys = new Map(ofKind(moment.pastEvents, "producer.send").map(({ recs, d }) => [recs[0], d.key]));
  return (
    <Sized>
      {(width) => (
        <Drawing width={width} height={(SENT_ROWS + 1) * ROW + 8} label="The producer’s latest batches">
          <Row name="Filling" batch={filling} y={0} scale={width / widest} keys={keys} />
          <path class="late" d={`M0 ${ROW + 2}H${width}`} />
          {sent.map((batch, row) => (
            <Row name="Sent" batch={batch} y={(row + 1) * ROW + 12} scale={width / widest} keys={keys} />
          ))}
        </Drawing>
      )}
    </Sized>
  );
}

interface RowProps {
  name: string;
  batch?: Batch;
  y: number;
  /** Pixels per byte. */
  scale: number;
  keys: Map<number | undefined, string | null>;
}

function Row({ name, batch, y, scale, keys }: RowProps) {
  const size = batch && `${count(batch.recs.length, "record")}, ${count(batch.bytes, "byte")}`;
  const caption = batch ? `${size}, waited ${duration(batch.waited_us)}` : "no record yet";
  const header = HEADER_BYTES * scale;
  const pitch = batch ? (batch.bytes * scale - header) / batch.recs.length : 0;
  return (
    <g role="img" aria-label={`${name}: ${caption}`}>
      <text y={y + 12}>
        <tspan class="label strong">{name}</tspan> {caption}
      </text>
      {batch && (
        <RecordCell
          box={{ x: 0, y: y + 18, width: header - 1, height: BAR }}
          captions={["header", `${HEADER_BYTES} B`]}
        />
      )}
      {batch?.recs.map((rec, index) => (
        <RecordCell
          box={{ x: header + index * pitch, y: y + 18, width: pitch - 1, height: BAR }}
          cell={{ key: keys.get(rec) ?? null }}
        />
      ))}
    </g>
  );
}
