import { Drawing, Sized } from "../../marks/drawing";
import { Messages, type MessageRoute } from "../../marks/messages";
import { Flights, type Flight } from "../../marks/flights";
import type { Event } from "../../contract";
import { fit, textWidth } from "../../marks/measure";
import { partitionOf } from "../../text/names";
import type { StageProps } from "../../simulation/view";
import { Accumulator, ProducerCaption, Sender, senderPath } from "./batches";
import { computeLayout, type Layout } from "./layout";
import { Partitioner } from "./partitioner";
import { Replicas, replicationPath, TopicCaption } from "./replicas";
import { Registry, registryPath, Serializer } from "./serializer";
import "../../closeups/closeups.css";
import "./produce.css";

/** Each stage's name, glossary term, area of the layout, and task. */
const STAGES = [
  ["Serializer", "Serializer", "serializer", "turns the key and value into bytes"],
  ["Partitioner", "Partitioner", "partitioner", "chooses a partition"],
  ["Accumulator", "Accumulator", "accumulator", "batches records"],
  ["Sender", "Sender", "sender", ""],
  ["Leader", "Leader and follower", "leader", "appends and assigns the offset"],
  ["Followers/ISR", "ISR", "followers", "replicate"],
] as const;

/** Always highlights the tracked record, so it takes no `highlight` prop. */
export default function Stage({ view }: Pick<StageProps, "view">) {
  const producer = view.state.producers[0];
  if (!producer) return null;
  return <Sized>{(width, height) => <Pipeline {...computeLayout(view, producer, width, height)} />}</Sized>;
}

function Pipeline(layout: Layout) {
  const { view, logs, width, height } = layout;
  return (
    <Drawing width={width} height={height} label="The six stages from the producer to the partition logs">
      <Headings {...layout} />
      <Registry {...layout} />
      <Serializer {...layout} />
      <Partitioner {...layout} />
      {logs.map((log) => (
        <>
          <Accumulator {...layout} {...log} />
          <Sender {...layout} {...log} />
          <Replicas {...layout} {...log} />
        </>
      ))}
      <ProducerCaption {...layout} />
      <TopicCaption {...layout} />
      <Flights view={view} route={(event) => route(layout, event)} />
      <Messages view={view} rec={layout.progress.rec} route={messageRoute(layout)} />
    </Drawing>
  );
}

function Headings(layout: Layout) {
  const { stages, failed } = layout.progress;
  return (
    <>
      {STAGES.map(([name, word, area, task], index) => {
        const [{ x, y, width }, title, isCurrent] = [layout[area], `${index + 1} ${name}`, index === stages - 1];
        const line = isCurrent ? (failed ? "severed" : "highlight") : index < stages ? "mark" : "cut";
        return (
          <g data-word={word} data-testid={isCurrent ? "current-stage" : undefined}>
            <path class={line} d={`M${x} ${y + 1}h${width}`} />
            <text x={x} y={y + 18}>
              <tspan class={`label strong ${isCurrent ? (failed ? "bad" : "now") : ""}`}>{title}</tspan>
              <tspan dx={8}>{fit([task, ""], width - textWidth(title, "strong") - 8)}</tspan>
            </text>
          </g>
        );
      })}
    </>
  );
}

/** Draws only the messages between the producer, the tracked record's leader and its followers. */
const messageRoute =
  (layout: Layout): MessageRoute =>
  (client, server, { api }) => {
    const partition = layout.progress.log?.partition;
    if (!partition) return null;
    if (api === "Produce") return senderPath(layout, partition.id);
    const follower = partition.replicas.find(({ id }) => client === `broker:${id}`);
    return follower && server === `broker:${partition.leader}` ? replicationPath(layout, follower.id, true) : null;
  };

function route(layout: Layout, event: Event): Flight | null {
  const isTracked = event.recs.includes(layout.progress.rec);
  const flight = (path: string | null, appearance: Flight["appearance"]) =>
    path === null ? null : { path, appearance, key: layout.progress.sent?.d.key };
  switch (event.kind) {
    case "schema.requested":
      return flight(registryPath(layout), "request");
    case "schema.resolved":
      return flight(registryPath(layout), "response");
    case "producer.request":
      return flight(senderPath(layout, partitionOf(event.d.part)), isTracked ? "highlight" : "record");
    case "log.copied":
      return isTracked ? flight(replicationPath(layout, event.d.broker), "highlight") : null;
    case "producer.acked":
      return isTracked && event.d.base_offset !== null
        ? flight(senderPath(layout, partitionOf(event.d.part)), "response")
        : null;
    default:
      return null;
  }
}
