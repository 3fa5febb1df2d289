import type { Cell, Partition } from "../contract";
import type { Point } from "../marks/geometry";
import { textWidth } from "../marks/measure";
import { LsoLine } from "../marks/transaction";
import { number } from "../text/format";
import { layoutAxis } from "./axis";
import { CellLabel, Cells, OffsetNumbers } from "./cells";
import { labeledPitch, LogEnd, logSpace } from "./progress";
import { leaderOf } from "./replica-status";

export const OUTPUT_LOG_HEIGHT = 84;

const TXN_LABELS: Record<NonNullable<Cell["txn"]>, string[]> = {
  open: ["open"],
  committed: ["committed"],
  aborted: ["aborted"],
  commit_marker: ["commit marker", "marker"],
  abort_marker: ["abort marker", "marker"],
};

export const outputLabel = ({ id, leo, lso }: Partition, topic: string) =>
  `Output P${id} of ${topic}, log end offset ${leo}, last stable offset ${lso}`;

/** Draws the log that a group writes to, with the outcome of each transaction and the last stable offset. */
export function OutputLog(props: Point & { right: number; partition: Partition; showsLso: boolean }) {
  const { x, y, right, partition, showsLso } = props;
  const { start, hw, lso, leo } = partition;
  const axis = layoutAxis(logSpace(x, right, labeledPitch(right)), leo, [lso]);
  const row = { axis, y: y + 50, height: 28 };
  const cells = leaderOf(partition)?.tail.filter(({ offset }) => axis.offsets.includes(offset)) ?? [];
  const open = cells.filter(({ txn }) => txn === "open").map(({ offset }) => offset);
  const [lsoX, lsoName] = [axis.x(lso) - 1, "Last stable offset (LSO)"];
  const lsoWidth = textWidth(`${lsoName} ${number(lso)}`, "strong");
  return (
    <>
      <OffsetNumbers axis={axis} y={y + 30} />
      <Cells {...row} from={start} to={leo} isLeader hw={hw} cells={cells} highlight={open} />
      {cells.map(({ offset, txn, is_duplicate }) => {
        // Never label a transactional record as a duplicate, because the earlier attempt was aborted.
        const words = txn ? TXN_LABELS[txn] : is_duplicate ? ["duplicate", "dup."] : [];
        return <CellLabel axis={axis} offset={offset} y={y + 79} words={words} appearance={txn ? "" : "bad"} />;
      })}
      <LogEnd {...row} leo={leo} right={right} testId="output-leo" />
      {showsLso && (
        <g data-word={lsoName}>
          <LsoLine x={lsoX} top={y + 17} bottom={y + 68} />
          <text x={Math.max(x, Math.min(lsoX - 4, right - lsoWidth))} y={y + 12}>
            <tspan class="label strong">{lsoName}</tspan> <tspan data-testid="lso">{number(lso)}</tspan>
          </text>
        </g>
      )}
    </>
  );
}
