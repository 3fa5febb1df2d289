// A close-up of records passing through topics, for transactions and schemas. It shows each topic's first partition.

import type { CloseUpProps } from "../../closeups/focus";
import type { Event } from "../../contract";
import { Drawing, Sized } from "../../marks/drawing";
import { Flights } from "../../marks/flights";
import type { Box } from "../../marks/geometry";
import { ProducerPlate, ReaderPlate } from "./clients";
import { layoutPipeline, type Block, type Layout } from "./layout";
import { Log } from "./log";
import { serviceSections, type Section } from "./services";
import { outputsOf } from "./status";
import "./pipeline.css";

const SECTION_GAP = 4;

interface PipelineProps extends CloseUpProps {
  /** Past `txn.failed` events. The state does not record why a transaction failed. */
  past?: Event[];
}

export function Pipeline(props: PipelineProps) {
  return <Sized>{(width, height) => <SizedPipeline {...props} width={width} height={height} />}</Sized>;
}

function SizedPipeline({ width, height, passed, ...props }: PipelineProps & { width: number; height: number }) {
  const { state, t_us, highlight } = props;
  const heightOf = (sections: Section[]) => sections.reduce((sum, section) => sum + section.height + SECTION_GAP, 0);
  const detailed = serviceSections(state, t_us, width, highlight, true);
  const hasRoom = layoutPipeline(state, width, 0).bottom + heightOf(detailed) <= height;
  const sections = hasRoom ? detailed : serviceSections(state, t_us, width, highlight, false);
  const layout = layoutPipeline(state, width, height - heightOf(sections));
  const lines = writeLines(layout, width);
  const route = ({ kind, d }: Event) => {
    const line = kind === "producer.request" && lines.find(({ from, to }) => from === d.prod && to === d.part);
    return line ? { path: line.path } : null;
  };
  return (
    <Drawing width={width} height={layout.bottom + heightOf(sections)} label="Producers, topics and consumer groups">
      {lines.map(({ path, tip }) => (
        <path class="pipeline-line" d={path + tip} />
      ))}
      {layout.blocks.map((block) => (
        <g key={block.log.part}>
          {block.producers.map((placed) => (
            <ProducerPlate {...props} {...placed} />
          ))}
          <Log state={state} block={block} isStacked={layout.isStacked} highlight={highlight} />
          {block.readers.map((reader) => (
            <ReaderPlate key={reader.group.id} {...props} layout={layout} block={block} reader={reader} />
          ))}
        </g>
      ))}
      {sections.map((section, index) => section.draw(layout.bottom + heightOf(sections.slice(0, index))))}
      {passed && <Flights view={passed} route={route} />}
    </Drawing>
  );
}

/** Returns an arrow from each producer and group to each log that it writes to. */
function writeLines({ blocks, isStacked }: Layout, width: number) {
  const arrow = (from: string, box: Box, { log, axis, cells, box: logBox }: Block, isAdjacent: boolean) => {
    const [y, left] = [cells.y + cells.height / 2, logBox.x + 2];
    const [right, middle] = [box.x + box.width, box.y + box.height / 2];
    const ends = { from, to: log.part };
    // A line that would cross other rows runs along the right edge instead, to the end of the log.
    if (isStacked || !isAdjacent) {
      const end = Math.min(axis.x(log.partition.leo) + 4, width - 12);
      return { ...ends, path: `M${right} ${middle}H${width - 3}V${y}H${end}`, tip: "m4-4-4 4 4 4" };
    }
    const start = right < left ? `M${right} ${middle}H${left - 14}` : `M${left - 14} ${box.y + box.height}`;
    return { ...ends, path: `${start}V${y}H${left}`, tip: "m-4-4 4 4-4 4" };
  };
  return blocks.flatMap((block, index) => [
    ...block.producers.map(({ producer, box }) => arrow(producer.id, box, block, true)),
    ...block.readers.flatMap((reader) =>
      blocks
        .filter(({ log }) => outputsOf(reader.group).includes(log.topic.id))
        .map((target) =>
          arrow(reader.group.id, reader.box, target, target === blocks[index + 1] && reader === block.readers.at(-1)),
        ),
    ),
  ]);
}
