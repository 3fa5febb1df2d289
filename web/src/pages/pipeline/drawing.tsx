// A close-up of records passing through topics, for transactions and schemas. It shows each topic's first partition.

import { cellMiddle } from "../../closeups/cells";
import type { CloseUpProps } from "../../closeups/focus";
import { isTransactionApi, lookUp } from "../../cluster/entities";
import type { Event, Id } from "../../contract";
import { Drawing, Sized } from "../../marks/drawing";
import { Flights, type Flight } from "../../marks/flights";
import type { Box } from "../../marks/geometry";
import { Messages, type MessageRoute } from "../../marks/messages";
import { splitId } from "../../text/names";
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
  const topOf = (index: number) => layout.bottom + heightOf(sections.slice(0, index));
  const writerOf = (client: Id) => lookUp(state, client).group?.id ?? splitId(client)[1];
  const route = ({ kind, d, node }: Event): Flight | null => {
    const line = kind === "producer.request" && lines.find(({ from, to }) => from === writerOf(node) && to === d.part);
    const path = kind === "consumer.polled" ? readLine(layout, d.group)?.toReader : line && line.path;
    return path ? { path } : null;
  };
  const messageRoute: MessageRoute = (client, _, message) => {
    const { api } = message;
    const reader = readLine(layout, writerOf(client));
    if (api === "Fetch") return client.startsWith("cons:") ? reader?.toLog : null;
    // A message does not name its topic, so it is drawn only for a client that writes to one.
    const own = lines.filter(({ from }) => from === writerOf(client));
    if (api === "Produce") return own.length === 1 ? own[0]?.path : null;
    // The transactions come first among the sections.
    const index = state.transactions.findIndex(({ owner }) => owner === client);
    return reader && index >= 0 && isTransactionApi(message) ? `M9 ${reader.y}V${topOf(index) + 11}` : null;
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
      {sections.map((section, index) => section.draw(topOf(index)))}
      {passed && <Flights view={passed} route={route} />}
      {passed && <Messages view={passed} route={messageRoute} />}
    </Drawing>
  );
}

/** Returns the paths between a group and the high watermark of the log that it reads. */
function readLine({ blocks }: Layout, id: string) {
  for (const { log, axis, cells, readers } of blocks) {
    const reader = readers.find(({ group }) => group.id === id);
    if (!reader) continue;
    const [x, top, y] = [
      cellMiddle(axis, Math.max(0, log.partition.hw - 1)),
      cells.y + cells.height / 2,
      reader.trackY + 12,
    ];
    return { y, toReader: `M${x} ${top}V${y}`, toLog: `M${x} ${y}V${top}` };
  }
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
