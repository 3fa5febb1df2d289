import type { Producer } from "../contract";
import { useCommands } from "../controls/commands";
import { Controls, SLIDER_WIDTH } from "../marks/controls";
import { Selectable } from "../marks/drawing";
import { fit, fitDistinctName, textWidth } from "../marks/measure";
import { lastOf } from "../simulation/view";
import { duration, number, SECOND } from "../text/format";
import { faultCaption, partName } from "../text/names";
import { LINE_HEIGHT, type ProducerLayout } from "./client-layout";
import { BUSY_RATE, writePath } from "./connections";
import { LinkSwitch, RateSlider } from "./controls";
import { producerCaption, SOURCE_ROLE } from "./entities";
import { AreaHeading } from "./headings";
import { withHighlight, type Layer } from "./layer";
import type { ClusterLayout } from "./layout";

interface Caption {
  appearance?: string;
  alternatives: string[];
}

const MAX_BATCH_CELLS = 4;
const BATCH_PITCH = 14;

export function Producers(layer: Layer) {
  const { producers, isStacked, width } = layer.layout;
  if (!producers[0]) return null;
  return (
    <>
      <AreaHeading
        kind="producer"
        x={0}
        y={0}
        width={isStacked ? width : producers[0].x + producers[0].width}
        names={["Producers"]}
      />
      {producers.map((place) => (
        <g key={place.producer.id}>
          <ProducerLabel {...layer} place={place} />
          <ProducerControls {...layer} place={place} />
        </g>
      ))}
    </>
  );
}

/** Returns the place of a producer's rate slider, or `false` if there is no room for it. */
const sliderOf = (layout: ClusterLayout, { producer, x, y, lines }: ProducerLayout) =>
  layout.isStacked
    ? layout.producers.length === 1 && { x: layout.width - SLIDER_WIDTH, y: y + LINE_HEIGHT + 2 }
    : lines > 3 && !producer.source && { x, y: y + 3 * LINE_HEIGHT + 3 };

function ProducerControls({ layout, place }: Layer & { place: ProducerLayout }) {
  const [{ producer, x, y, width }, slider] = [place, sliderOf(layout, place)];
  return (
    <Controls>
      {slider && <RateSlider {...slider} producer={producer} />}
      {!layout.isStacked && (
        <LinkSwitch x={x + width + 2} y={y} fault="cut" target={`prod:${producer.id}`} faults={producer.faults} />
      )}
    </Controls>
  );
}

function ProducerLabel({ place, ...layer }: Layer & { place: ProducerLayout }) {
  const { producer, x, y, width } = place;
  const [id, caption] = [`prod:${producer.id}`, producerCaption(producer)];
  const batch = heldBatch(producer, layer);
  const hasSlider = useCommands("rate") && sliderOf(layer.layout, place);
  const status = statusOf(producer, layer) ?? (hasSlider ? null : rateOf(producer, layer));
  const notes: Caption[] = [
    ...(producer.source
      ? [{ alternatives: ["Kafka Connect source"] }, { alternatives: ["connector (stand-in)"] }]
      : []),
    ...(layer.layout.hide.includes("acks") ? [] : [{ alternatives: [caption, caption.split(",")[0] ?? ""] }]),
  ];
  const lines = status ? [...notes.slice(0, place.lines - 1), status] : notes.slice(0, place.lines);
  const label = [
    `${producer.source ? SOURCE_ROLE : "Producer"} ${producer.id}`,
    caption,
    faultCaption(producer.faults),
  ];
  const font = textWidth(producer.id, "name") <= width ? "name" : "strong";
  // In the wide layout, the batch waits above the switch of the producer's links.
  const { isStacked } = layer.layout;
  const batchX = x + width + (isStacked ? 0 : 9) - batch.length * BATCH_PITCH;
  return (
    <Selectable
      id={id}
      label={label.filter(Boolean).join(", ")}
      box={{ x: x - 6, y: y - 12, width: width + 6, height: 25 + lines.length * LINE_HEIGHT }}
    >
      <text
        class={withHighlight(font === "name" ? font : "label strong", layer.highlight === id)}
        data-word={producer.source ? "Source connector" : undefined}
        x={x}
        y={y + 5}
      >
        {fitDistinctName(
          producer.id,
          layer.state.producers.map(({ id }) => id),
          isStacked ? batchX - x : width,
          font,
        )}
      </text>
      {batch.map((rec, index) => (
        <rect
          class={rec === layer.journey?.rec ? "highlight-fill" : "record"}
          data-word="Batch"
          x={batchX + index * BATCH_PITCH}
          y={y - (isStacked ? 6.5 : 24)}
          width={BATCH_PITCH - 1}
          height={BATCH_PITCH - 1}
        />
      ))}
      <g data-word={producer.source ? "Kafka Connect" : undefined}>
        {lines.map(({ appearance, alternatives }, index) => (
          <text class={appearance} x={x} y={y + 6 + (index + 1) * LINE_HEIGHT}>
            {fit(alternatives, width)}
          </text>
        ))}
      </g>
    </Selectable>
  );
}

/** Returns the tracked record and its neighbors in the batch, as long as they have not reached a broker. */
function heldBatch(producer: Producer, { journey, layout }: Layer): number[] {
  if (journey?.sent?.d.prod !== producer.id || journey.stored || journey.acked || journey.failed) return [];
  if (journey.request && !journey.isAwaitingRetry && writePath(layout, producer.id, journey.request.d.to)) return [];
  const recs = producer.batches.find(({ recs }) => recs.includes(journey.rec))?.recs ?? [journey.rec];
  const from = Math.max(0, recs.indexOf(journey.rec) + 1 - MAX_BATCH_CELLS);
  return recs.slice(from, from + MAX_BATCH_CELLS);
}

function statusOf(producer: Producer, layer: Layer): Caption | null {
  const fault = faultCaption(producer.faults);
  if (fault) return { appearance: "bad", alternatives: [fault] };
  const tracked = layer.journey?.sent?.d.prod === producer.id && trackedStatus(layer);
  if (tracked) return tracked;
  if (producer.error)
    return { appearance: "bad", alternatives: [producer.error.toLowerCase().replaceAll("_", " "), "send error"] };
  const oldest = producer.batches[0];
  if (oldest && layer.t_us - oldest.opened_us > SECOND) return { alternatives: waiting(layer.t_us - oldest.opened_us) };
  return null;
}

const rateOf = ({ rate }: Producer, { state }: Layer): Caption | null =>
  rate >= BUSY_RATE || state.src === "live" ? { alternatives: [`${number(rate)} records/s`] } : null;

const waiting = (us: number) => [`no ack after ${duration(us)}`, "no ack yet"];

function trackedStatus({ journey, tracked, latestEvent, t_us }: Layer): Caption | null {
  if (!journey?.sent || journey.failed || journey.isAwaitingRetry) return null;
  const { name, sent, request, acked } = journey;
  if (acked)
    return {
      appearance: latestEvent?.kind === "producer.acked" ? "now after-response" : "now",
      alternatives:
        acked.d.base_offset === null
          ? ["no ack requested"]
          : [`ack after ${duration(acked.t_us - sent.t_us)}`, "acked"],
    };
  if (request) return { appearance: "now", alternatives: ["waiting for the ack", "no ack yet"] };
  if (t_us - sent.t_us > SECOND) return { appearance: "now", alternatives: waiting(t_us - sent.t_us) };
  const step = lastOf(tracked, "producer.serialized", "producer.partitioned", "producer.batched");
  if (!step) return { appearance: "now", alternatives: [`send(${name})`, name] };
  const alternatives =
    step.kind === "producer.serialized"
      ? [`serialized: ${number((step.d.key_bytes ?? 0) + step.d.value_bytes)} bytes`, "serialized"]
      : step.kind === "producer.partitioned"
        ? [`${name} → ${partName(step.d.part)}`, `→ ${partName(step.d.part)}`]
        : [`${name}: batch for ${partName(step.d.part)}`, `in a batch for ${partName(step.d.part)}`, "in a batch"];
  return { appearance: "now", alternatives };
}
