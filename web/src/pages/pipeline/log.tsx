// Draws a topic's log, with each record's offset, key and status.

import { cellBox, cellMiddle, Cells } from "../../closeups/cells";
import { transactionOf } from "../../cluster/entities";
import type { Cell, State } from "../../contract";
import { Selectable } from "../../marks/drawing";
import { fit, textWidth } from "../../marks/measure";
import { isMarker, LsoLine } from "../../marks/transaction";
import { number } from "../../text/format";
import { faultCaption } from "../../text/names";
import { AxisLabels, Title, type AxisLabel } from "./labels";
import { type Block } from "./layout";
import { isTransactional, latestTransaction, tailOf } from "./status";

interface LogProps {
  state: State;
  block: Block;
  isStacked: boolean;
  highlight?: string | null;
}

interface Status {
  /** Alternative captions, longest first. */
  words: string[];
  isBad?: boolean;
}

/** Adjacent cells that have the same status. */
interface Run {
  status: Status;
  from: number;
  length: number;
}

export function Log({ state, block, isStacked, highlight }: LogProps) {
  const { log, box, axis, cells } = block;
  const { topic, partition } = log;
  const { lso, hw, leo } = partition;
  const tail = tailOf(partition).filter(({ offset }) => axis.offsets.includes(offset));
  const isSubject = highlight === `part:${log.part}` || highlight === `topic:${topic.id}`;
  const isWrittenBySubject = state.groups.some(
    (group) => group.output === topic.id && highlight === `txn:${transactionOf(state, group)?.id}`,
  );
  const hasLso = isTransactional(state, log);
  const subjects = isSubject || isWrittenBySubject ? (hasLso ? latestTransaction(partition) : tail) : [];
  const isHighlighted = (cell: Cell) => subjects.includes(cell) || highlight === `rec:${cell.rec}`;
  const row = { axis, y: cells.y + cells.height / 2, height: cells.height };
  const edge = (offset: number) => axis.x(offset) - 1;
  const [left, top, bottom] = [box.x + 8, cells.y - 28, cells.y + cells.height];

  const ends: AxisLabel = {
    x: edge(hw),
    texts:
      hw === leo
        ? [`high watermark = LEO ${number(leo)}`, `LEO ${number(leo)}`]
        : [`high watermark ${number(hw)}, LEO ${number(leo)}`, `HW ${number(hw)}, LEO ${number(leo)}`],
    word: "Log end offset (LEO)",
  };
  const stable: AxisLabel = {
    x: edge(lso),
    texts: [`last stable offset (LSO) ${number(lso)}`, `LSO ${number(lso)}`],
    word: "Last stable offset (LSO)",
    isHighlighted: isSubject,
  };
  const problem = leaderProblem(state, block);
  const kind = state.groups.some(({ dead_letters }) => dead_letters === topic.id) ? "dead letter topic" : "topic";
  const description = topic.partitions.length > 1 ? `${kind}, P${partition.id}` : kind;
  const labelsFrom = isStacked || hasLso ? left : left + textWidth(topic.id, "name") + textWidth(description) + 16;
  // Shorten a line that would otherwise run into the topic's name.
  const lineTop = (offset: number) => (labelsFrom > left && edge(offset) < labelsFrom ? top + 14 : top);

  return (
    <Selectable
      id={`part:${log.part}`}
      label={`Topic ${topic.id}, ${hasLso ? `last stable offset ${lso}, ` : ""}log end offset ${leo}`}
      box={box}
    >
      <Title
        x={left}
        y={box.y + 15}
        width={box.width}
        name={topic.id}
        kinds={[description]}
        isHighlighted={isSubject}
      />
      <AxisLabels labels={hasLso ? [stable, ends] : [ends]} y={top + 9} from={labelsFrom} to={box.x + box.width} />
      {axis.offsets.map((offset) => (
        <text class="mid" x={cellMiddle(axis, offset)} y={cells.y - 4}>
          {fit([number(offset), ""], axis.pitch - 6)}
        </text>
      ))}
      <g data-word="Record">
        <Cells
          {...row}
          from={partition.start}
          to={leo}
          hw={hw}
          cells={tail}
          highlight={tail.filter(isHighlighted).map(({ offset }) => offset)}
          isLeader
        />
      </g>
      {tail
        .filter((cell) => statusOf(cell, block, state)?.isBad)
        .map(({ offset }) => (
          <rect class="pipeline-flawed" {...cellBox(row, offset)} rx={2.5} />
        ))}
      {runsOf(tail, (cell) => statusOf(cell, block, state)).map((run) => (
        <RunCaption {...run} axis={axis} y={bottom + 15} />
      ))}
      {leo === 0 && !problem && (
        // Keep the text above the middle of the row, where a writer's arrow may be drawn.
        <text x={left + 10} y={cells.y + cells.height / 2 - 8}>
          no records yet
        </text>
      )}
      {problem && (
        <text class="end bad" x={box.x + box.width} y={isStacked ? box.y + 15 : cells.y - 4}>
          {problem}
        </text>
      )}
      <path class="mark" data-word="High watermark" d={`M${edge(hw)} ${lineTop(hw)}V${bottom + 3}`} />
      {hasLso && lso < hw && <LsoLine x={edge(lso)} top={lineTop(lso)} bottom={bottom + 3} />}
    </Selectable>
  );
}

/** Draws a run's caption. If there is space, adds a bracket that spans the run's cells. */
function RunCaption({ status, from, length, axis, y }: Run & { axis: Block["axis"]; y: number }) {
  const [x, width] = [axis.x(from), length * axis.pitch - 2];
  const caption = fit([...status.words, ""], width + 3);
  const arm = (width - textWidth(caption)) / 2 - 5;
  return (
    <>
      {length > 1 && arm >= 5 && (
        <path class="pipeline-line" d={`M${x + 1} ${y - 8}v4h${arm}M${x + width - 1} ${y - 8}v4h${-arm}`} />
      )}
      <text class={status.isBad ? "mid bad" : "mid"} x={x + width / 2} y={y}>
        {caption}
      </text>
    </>
  );
}

function leaderProblem({ brokers }: State, { log }: Block): string | null {
  const leader = brokers.find(({ id }) => id === log.partition.leader);
  if (!leader) return "offline";
  return faultCaption(leader.faults) && "faulty leader";
}

function statusOf(cell: Cell, { readers }: Block, { registry }: State): Status | null {
  if (isMarker(cell.txn)) return { words: [cell.txn.replace("_", " "), "marker"] };
  if (readers.some(({ group }) => group.offsets[0]?.poisoned === cell.offset))
    return { words: cell.schema_id ? [`id ${cell.schema_id}`] : ["poison"], isBad: true };
  if (cell.txn === "open") return { words: ["open transaction", "open"] };
  if (cell.txn === "aborted") return { words: ["aborted", "abort"] };
  if (cell.txn === "committed") return { words: ["committed"] };
  if (cell.is_duplicate) return { words: ["duplicate", "dup."], isBad: true };
  if (cell.schema_id) return { words: [`schema id ${cell.schema_id}`, `id ${cell.schema_id}`] };
  return registry && { words: ["no schema id", "raw"] };
}

/** Groups adjacent cells that have the same status, so that they can share a longer caption. */
function runsOf(cells: Cell[], statusOf: (cell: Cell) => Status | null) {
  const runs: Run[] = [];
  for (const cell of cells) {
    const [status, last] = [statusOf(cell), runs.at(-1)];
    if (!status) continue;
    if (last && last.from + last.length === cell.offset && last.status.words[0] === status.words[0]) last.length++;
    else runs.push({ status, from: cell.offset, length: 1 });
  }
  return runs;
}
