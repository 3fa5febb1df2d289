// The marks of a corrupt batch and of its repair.

import { Crack } from "../marks/cell";
import type { Span } from "../marks/geometry";
import { cellPath } from "../marks/strip";
import { lastOf } from "../simulation/view";
import { SECOND } from "../text/format";
import { cellBox, cellMiddle } from "./cells";
import { FOLLOWER_HEIGHT, LEADER_HEIGHT, type Layout, type Row } from "./replica-layout";

const REPAIR_SHOWN_US = 5 * SECOND;

export function Repairs({ rows, axis, partition, part, past, t_us }: Layout) {
  const heightOf = ({ replica }: Row) => (replica.id === partition.leader ? LEADER_HEIGHT : FOLLOWER_HEIGHT);
  const boxes = (row: Row, span: Span | null) =>
    axis.offsets
      .filter((offset) => span && span.from <= offset && offset < span.to)
      .map((offset) => cellBox({ axis, y: row.y, height: heightOf(row) }, offset));
  const event = lastOf(past, "log.repaired");
  const repair = event?.d.part === part && t_us - event.t_us < REPAIR_SHOWN_US ? event.d : undefined;
  const [source, target] = [repair?.source, repair?.broker].map((id) => rows.find(({ replica }) => replica.id === id));
  const arrow = (from: Row, to: Row, offset: number) => {
    const way = Math.sign(to.y - from.y);
    const [start, end] = [from.y + way * (heightOf(from) / 2 + 3), to.y - way * (heightOf(to) / 2 + 4)];
    return `M${cellMiddle(axis, offset)} ${start}V${end}m-5 ${-7 * way}l5 ${7 * way}l5 ${-7 * way}`;
  };
  return (
    <>
      {rows
        .flatMap((row) => boxes(row, row.replica.damage))
        .map((box) => (
          <Crack {...box} />
        ))}
      {repair && source && target && !target.replica.damage && axis.offsets.includes(repair.from) && (
        <g data-testid="repair">
          <path class="highlight" d={arrow(source, target, repair.from)} />
          {[source, target]
            .flatMap((row) => boxes(row, repair))
            .map((box) => (
              <path class="highlight-frame" d={`${cellPath(box)}z`} />
            ))}
        </g>
      )}
    </>
  );
}
