// Stages 3 and 4: the accumulator's batches, and the sender's requests.

import type { TopicPartition } from "../../cluster/entities";
import { Selectable } from "../../marks/drawing";
import { line } from "../../marks/geometry";
import { keyClass } from "../../marks/key";
import { fit, textWidth } from "../../marks/measure";
import { Ring } from "../../marks/shapes";
import { ofKind } from "../../simulation/view";
import { count, duration, number } from "../../text/format";
import { faultCaption } from "../../text/names";
import type { Layout } from "./layout";

const BRACKET_X = 26;
const CAPTION_WIDTH = 104;

/** Draws a partition's newest batch. The bracket represents `batch.size`, and the ring counts down `linger.ms`. */
export function Accumulator(props: Layout & TopicPartition) {
  const { part, partition, producer, progress, view } = props;
  const area = props.row(props.accumulator, partition.id);
  const [y, length] = [Math.round(area.y + area.height / 2), area.width - BRACKET_X - CAPTION_WIDTH];
  const batch = producer.batches.findLast((batch) => batch.part === part);
  const [size, linger_us] = [Number(producer.config["batch.size"]), Number(producer.config["linger.ms"]) * 1000];
  const [captionX, age_us] = [BRACKET_X + length + 8, view.t_us - (batch?.opened_us ?? 0)];
  const isLingering = batch?.to === null && age_us < linger_us;
  const fill =
    batch && fit([`${number(batch.bytes)} of ${number(size)} bytes`, count(batch.bytes, "byte")], CAPTION_WIDTH);
  const status = isLingering
    ? `${duration(linger_us - age_us)} left`
    : batch?.to === null
      ? "ready to send"
      : "in flight";
  const pitch = batch ? Math.max(3, (length - 8) * Math.min(1, batch.bytes / size)) / batch.recs.length : 0;
  const keys = new Map(ofKind(view.pastEvents, "producer.send").map(({ recs, d }) => [recs[0], d.key]));
  const contents = batch ? `${count(batch.recs.length, "record")}, ${fill}, ${status}` : "empty";
  return (
    <g role="img" data-word="Batch" aria-label={`Batch for P${partition.id}: ${contents}`}>
      <text class={progress.log?.part === part ? "label strong now" : "label strong"} y={y + 5}>
        P{partition.id}
      </text>
      <path class="bracket" d={`M${BRACKET_X + 5.5} ${y - 12.5}h-5v25h5m${length - 11} 0h5v-25h-5`} />
      {batch?.recs.map((rec, index) => (
        <rect
          class={rec === progress.rec ? "highlight-fill" : `batched ${keyClass(keys.get(rec))}`}
          x={BRACKET_X + 4 + index * pitch}
          y={y - 9}
          width={Math.max(1, pitch - 1)}
          height={18}
        />
      ))}
      <text x={captionX} y={y + (batch ? -3 : 4)}>
        {fill ?? "no open batch"}
      </text>
      {isLingering && <Ring x={captionX + 6} y={y + 8} left={1 - age_us / linger_us} />}
      {batch && (
        <text x={captionX + (isLingering ? 18 : 0)} y={y + 12}>
          {status}
        </text>
      )}
    </g>
  );
}

export function senderPath({ sender, row }: Layout, partition: number): string {
  const { x, y, width, height } = row(sender, partition);
  const middle = Math.round(y + height / 2) + 3;
  return line({ x, y: middle }, { x: x + width, y: middle });
}

/** Draws the connection to a partition's leader, labeled with the status of the tracked record's request. */
export function Sender(props: Layout & TopicPartition) {
  const { part, partition, progress, view } = props;
  const { x, y, width, height } = props.row(props.sender, partition.id);
  const request = progress.request?.d.part === part ? progress.request : undefined;
  const isMisdirected = request && request.d.to !== partition.leader;
  const [text, appearance] = !request
    ? []
    : progress.acked
      ? progress.acked.d.base_offset === null
        ? ["no ack (acks=0)"]
        : [`ack after ${duration(progress.acked.d.latency_us)}`, view.isJump ? "now" : "now after-response"]
      : progress.isOpen
        ? [`to Broker ${request.d.to}`, isMisdirected ? "bad" : "now"]
        : [progress.failed ? "failed" : "will retry", "bad"];
  const style = !request ? "thread" : isMisdirected || progress.isAwaitingRetry ? "highlight-next" : "highlight";
  return (
    <g data-word="Sender">
      <path class={style} d={`${senderPath(props, partition.id)}m-6-4 6 4-6 4`} />
      <text class={`mid ${appearance ?? ""}`} x={x + width / 2} y={y + height / 2 - 4}>
        {text && fit(text, width)}
      </text>
    </g>
  );
}

export function ProducerCaption({ producer, accumulator, sender }: Layout) {
  const [name, y, width] = [`Producer ${producer.id}`, accumulator.y + accumulator.height, sender.x + sender.width];
  const problem = faultCaption(producer.faults) ?? producer.error;
  const caption = problem ?? `runs stages 1 to 4, acks=${producer.config.acks}`;
  return (
    <Selectable
      id={`prod:${producer.id}`}
      label={`${name}, ${caption}`}
      box={{ x: -8, y, width: width + 8, height: 24 }}
    >
      <text y={y + 17} data-word="Producer">
        <tspan class="label strong">{name}</tspan>
        <tspan class={problem ? "bad" : undefined} dx={8}>
          {fit(caption, width - textWidth(name, "strong") - 8)}
        </tspan>
      </text>
    </Selectable>
  );
}
