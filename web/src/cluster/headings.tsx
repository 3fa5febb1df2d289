// The headings above the brokers: topics, partitions, and a few facts about each partition.

import { LostCell, RecordCell } from "../marks/cell";
import { Selectable } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import type { Kind } from "../marks/kind";
import { fit, fitName, textWidth } from "../marks/measure";
import { count, number } from "../text/format";
import type { GlossaryTerm } from "../text/glossary";
import { LINE_HEIGHT } from "./client-layout";
import { countPartitions, hasStaleMetadata, replicationFactorOf, type PartialTopic } from "./entities";
import { withHighlight, type Layer } from "./layer";
import type { Column, Fact } from "./layout";

/** The maximum length of `Partition.lost`. */
const MAX_LOST = 12;
const FACT_GAP = 10;
const KEY_SIZE = 14;
/** The baselines of the topic and partition headings. */
const [TOPIC_Y, PARTITION_Y] = [12, 35];

/** `names` and `values` are alternatives, longest first. */
const FACTS: Record<Fact, { word: GlossaryTerm; names: string[]; values: (column: Column) => string[] }> = {
  key: {
    word: "Key",
    names: ["most used key", "key"],
    values: ({ partition: { top_key } }) =>
      top_key
        ? [`${top_key.key} × ${number(top_key.records)}`, `× ${number(top_key.records)}`, number(top_key.records), ""]
        : ["—"],
  },
  isr: {
    word: "ISR",
    names: ["ISR (brokers)", "ISR"],
    values: ({ partition: { isr, replicas } }) => {
      const ids = isr.toSorted((a, b) => a - b);
      return [ids.join(", ") || "empty", ids.join(","), `${isr.length}/${replicas.length}`];
    },
  },
  hw: { word: "High watermark", names: ["high watermark", "HW"], values: ({ partition }) => [number(partition.hw)] },
  leo: {
    word: "Log end offset (LEO)",
    names: ["log end offset (LEO)", "LEO"],
    values: ({ partition }) => [number(partition.leo)],
  },
};

/** Draws the heading of an area of the drawing. `y` is the heading's top edge. */
export function AreaHeading({ x, y, width, names, kind }: Point & { width: number; names: string[]; kind: Kind }) {
  return (
    <>
      <text class="area" data-kind={kind} x={x} y={y + TOPIC_Y}>
        {fit(names, width, "strong")}
      </text>
      <path class="thread" d={`M${x} ${y + TOPIC_Y + 6.5}h${width}`} />
    </>
  );
}

/** Prefers a form that leaves a clear gap to the next column, because adjacent lists would read as one. */
function fitFact(forms: string[], width: number): string {
  const spaced = forms.find((form) => form !== "" && textWidth(form) <= width - FACT_GAP);
  return spaced ?? fit(forms, width - 2);
}

export function Headings(layer: Layer) {
  const { matrix, headingsY, headWidth, columns, columnWidth, facts } = layer.layout;
  return (
    <>
      <AreaHeading
        kind="broker"
        x={matrix.x}
        y={headingsY}
        width={headWidth - 8}
        names={["Kafka cluster", "Brokers"]}
      />
      {layer.state.topics.map((topic) => (
        <TopicHeading key={topic.id} {...layer} topic={topic} />
      ))}
      {columns.length > 0 && (
        <text x={matrix.x} y={headingsY + PARTITION_Y}>
          partition
        </text>
      )}
      {columns.map((column) => (
        <PartitionHeading key={column.part} {...layer} column={column} />
      ))}
      {facts.map((fact, index) => {
        if (layer.layout.hide.includes(fact)) return null;
        const { word, values } = FACTS[fact];
        const names =
          fact === "isr" && hasStaleMetadata(layer.state) ? ["last known ISR", "last ISR"] : FACTS[fact].names;
        const y = headingsY + PARTITION_Y + (index + 1) * LINE_HEIGHT;
        return (
          <g key={fact} data-word={word}>
            <text x={matrix.x} y={y}>
              {fit(names, headWidth - (layer.layout.isStacked ? 6 : 10))}
            </text>
            {columns.map((column) => {
              const key = fact === "key" ? column.partition.top_key?.key : undefined;
              const indent = key === undefined ? 0 : KEY_SIZE + 2;
              return (
                <>
                  {key !== undefined && (
                    <RecordCell box={{ x: column.x, y: y - 11, width: KEY_SIZE, height: KEY_SIZE }} cell={{ key }} />
                  )}
                  <text x={column.x + indent} y={y}>
                    {fitFact(values(column), columnWidth - indent)}
                  </text>
                </>
              );
            })}
          </g>
        );
      })}
    </>
  );
}

function TopicHeading({ layout, state, highlight, topic }: Layer & { topic: PartialTopic }) {
  const x = layout.columns.find((column) => column.topic === topic)?.x;
  if (x === undefined) return null;
  const [id, y] = [`topic:${topic.id}`, layout.headingsY + TOPIC_Y];
  const width = topic.partitions.length * layout.columnWidth - 6;
  const [name, partitions] = [fitName(topic.id, width + 6, "strong"), countPartitions(topic)];
  const prefix = textWidth(`topic ${name}`, "strong") + 36 <= width ? "topic " : "";
  const rf = replicationFactorOf(topic, state);
  const details = [`${partitions}, replication factor ${rf}`, `${partitions}, RF ${rf}`, `RF ${rf}`];
  return (
    <Selectable
      id={id}
      label={`Topic ${topic.id}, ${details[0]}`}
      box={{ x: x - 6, y: y - 16, width: width + 8, height: 22 }}
    >
      <text x={x} y={y}>
        {prefix}
        <tspan class={withHighlight("label strong", highlight === id)}>{name}</tspan>
        <tspan dx={5} data-word="Replication factor">
          {fit([...details, ""], width - textWidth(prefix) - textWidth(name, "strong") - 2)}
        </tspan>
      </text>
      <path class="thread" d={`M${x} ${y + 6.5}h${width}`} />
    </Selectable>
  );
}

/**
 * Returns alternative captions for a partition's rate or size, longest first. Transaction markers take up offsets, so a
 * log that has them is measured in entries. Its number of records would contradict its high watermark.
 */
function amountsOf({ partition: { rate, records, replicas, start, leo } }: Column): string[] {
  if (rate) return [`${number(rate)} records/s`, `${number(rate)}/s`];
  if (replicas.some(({ tail }) => tail.some(({ txn }) => txn)))
    return [count(leo - start, "entry", "entries"), number(leo - start)];
  return [count(records, "record"), `${number(records)} rec.`];
}

function PartitionHeading({ layout, highlight, column }: Layer & { column: Column }) {
  const { x, part, topic, partition } = column;
  const { lost, leader } = partition;
  const [id, name, y] = [`part:${part}`, `P${partition.id}`, layout.headingsY + PARTITION_Y];
  const records = !layout.hide.includes("records") && count(partition.records, "record");
  const loss = lost.length > 0 && `${lost.length}${lost.length === MAX_LOST ? "+" : ""} lost`;
  const label = [`${name} of ${topic.id}`, records, leader === null && "offline", loss].filter(Boolean).join(", ");
  const indent = textWidth(name, "strong") + 5;
  const room = layout.columnWidth - indent - 10;
  // Use the same caption format in every column, so that the numbers are clearly comparable.
  const form = [0, 1].find((index) => layout.columns.every((each) => textWidth(amountsOf(each)[index] ?? "") <= room));
  return (
    <Selectable id={id} label={label} box={{ x: x - 6, y: y - 15, width: layout.columnWidth - 2, height: 20 }}>
      <text class={withHighlight("label strong", highlight === id)} x={x} y={y}>
        {name}
      </text>
      {loss && <LostCell x={x + indent} y={y - 10} width={11} height={11} />}
      <text class={loss ? "bad strong" : ""} x={x + indent + (loss ? 15 : 0)} y={y}>
        {loss ? fit([loss, "lost", ""], room - 15) : records && form !== undefined && amountsOf(column)[form]}
      </text>
    </Selectable>
  );
}
