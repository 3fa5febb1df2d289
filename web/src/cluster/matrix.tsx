// The brokers and the replicas that they hold.

import { useContext } from "preact/hooks";
import type { Replica } from "../contract";
import { Crack, LostCell } from "../marks/cell";
import { Selectable, SelectionContext } from "../marks/drawing";
import { range } from "../marks/geometry";
import { fit } from "../marks/measure";
import { MachineBox, Ring, sessionLeft } from "../marks/shapes";
import { cellPath, Strip } from "../marks/strip";
import { LsoLine } from "../marks/transaction";
import { count, number } from "../text/format";
import { termOf, type GlossaryTerm } from "../text/glossary";
import { isShuttingDown, nameOf } from "../text/names";
import { BrokerSwitches } from "./controls";
import { brokerProblem, canReplicate, cellsOn, compactedOn, knownRoleOf, replicaLag, roleOf } from "./entities";
import { withHighlight, type Layer } from "./layer";
import { rowOf, WIDE_COLUMN, type ClusterLayout, type Column, type Row } from "./layout";

const SHORT_ROLES = { leader: "L", follower: "F", "out of sync": "out", offline: "off" };

export function Brokers({ layout, state, t_us, highlight }: Layer) {
  const x = layout.ringX ? layout.ringX + 13 : layout.matrix.x + 12;
  const availableWidth = layout.matrix.x + layout.headWidth - x - 4;
  return (
    <>
      {layout.rows.map(({ broker, box, y }) => {
        const id = `broker:${broker.id}`;
        const problem = brokerProblem(broker);
        const left = broker.is_fenced ? 0 : sessionLeft(t_us, broker.last_heartbeat_us, broker.session_us);
        const shortProblem = isShuttingDown(broker.faults, broker.is_running) ? "stopping" : problem?.split(" ").at(-1);
        const caption = problem
          ? [brokerProblem(broker, t_us) ?? "", problem, shortProblem ?? ""]
          : broker.rack && [`rack ${broker.rack}`, broker.rack];
        const isEmpty = !layout.columns.some(({ partition }) => partition.replicas.some(({ id }) => id === broker.id));
        return (
          <g key={id}>
            <MachineBox {...box} isDown={!broker.is_running} />
            <Selectable
              id={id}
              label={`${nameOf(id)}, ${problem ?? "running"}`}
              box={{ x: box.x + 2, y: box.y + 2, width: layout.headWidth - 6, height: box.height - 4 }}
            >
              {layout.ringX ? (
                <Ring x={layout.ringX} y={y} left={left} />
              ) : (
                problem && <Ring x={box.x} y={y} left={left} />
              )}
              <text class={withHighlight("name", highlight === id)} x={x} y={y + 5}>
                {fit([nameOf(id), String(broker.id)], availableWidth + 4, "name")}
              </text>
              {caption && (
                <text class={problem ? "bad" : ""} x={x} y={y + layout.captionDrop}>
                  {fit(caption, availableWidth)}
                </text>
              )}
            </Selectable>
            <BrokerSwitches broker={broker} box={box} name={{ x, y }} />
            {isEmpty && (
              <text x={box.x + layout.headWidth + 4} y={y + 5}>
                {state.src !== "live"
                  ? "holds no replicas"
                  : state.topics.length > 0
                    ? "no replicas of these topics"
                    : "no topics to draw"}
              </text>
            )}
          </g>
        );
      })}
    </>
  );
}

export function Replicas(layer: Layer) {
  return (
    <>
      {layer.layout.columns.flatMap((column) =>
        column.partition.replicas.map((replica) => {
          const row = rowOf(layer.layout, replica.id);
          return (
            row && (
              <ReplicaStrip
                key={`${column.part}@${replica.id}`}
                {...layer}
                column={column}
                replica={replica}
                row={row}
              />
            )
          );
        }),
      )}
    </>
  );
}

/**
 * Returns the leader's captions, longest first. A stalled follower or an open transaction is shown in preference to the
 * leader epoch.
 */
function leaderCaptions(layout: ClusterLayout, { partition: { leader, isr, epoch, lso, hw, leo } }: Column): string[] {
  const host = rowOf(layout, leader)?.broker;
  // Find the ISR members that cannot replicate from the leader. If the leader is down or isolated, it is among them,
  // and the caption then does not blame a follower.
  const [stalled, ...others] = layout.rows.filter(
    ({ broker }) => isr.includes(broker.id) && !canReplicate(host, broker),
  );
  if (hw < leo && stalled && ![stalled, ...others].some(({ broker }) => broker.id === leader)) {
    const awaited = others.length > 0 ? `${others.length + 1} brokers` : `Broker ${stalled.broker.id}`;
    return [`leader, waits for ${awaited}`, `waits for ${awaited}`, "leader, waiting", "leader waits"];
  }
  if (lso < hw) return [`leader, LSO ${number(lso)}`, `LSO ${number(lso)}`];
  return epoch > 0 ? [`leader, epoch ${epoch}`] : [];
}

export function replicaCaption(layout: ClusterLayout, column: Column, replica: Replica): string {
  const role = roleOf(column.partition, replica);
  const diverged = (replica.leo ?? 0) - (replica.diverges_at ?? Infinity);
  const details =
    role === "leader" ? leaderCaptions(layout, column) : diverged > 0 ? [`must truncate ${diverged}`] : [];
  const { adding, removing } = column.partition;
  if (replica.damage) details.unshift(`corrupt at ${number(replica.damage.from)}`, "corrupt");
  if (adding.includes(replica.id)) details.unshift("being added", "adding");
  if (removing.includes(replica.id)) details.unshift(`${role}, leaving`, "leaving");
  const names = [...details, role, SHORT_ROLES[role]];
  const hasEnd = layout.columnWidth >= WIDE_COLUMN && replica.leo !== null && !layout.hide.includes("leo");
  return fit(hasEnd ? [`${names[0]}, LEO ${number(replica.leo)}`, ...names] : names, layout.columnWidth - 4);
}

function ReplicaStrip({
  layout,
  state,
  highlight,
  journey,
  latestEvent,
  column,
  replica,
  row: { broker, y },
}: Layer & { column: Column; replica: Replica; row: Row }) {
  const { x, first, part, partition } = column;
  const { pitch, cells, leaderHeight, captionDrop } = layout;
  const id = `rep:${part}@${replica.id}`;
  const [role, missing] = [roleOf(partition, replica), replicaLag(partition, replica)];
  const leo = replica.leo ?? partition.leo;
  const isLeader = role === "leader";
  const height = isLeader ? leaderHeight : layout.followerHeight;
  // A replica that is far behind still shows its last few records. `Gap` shows how many it is missing.
  const from = Math.max(0, Math.min(first, leo - Math.ceil(cells / (partition.lost.length > 0 ? 2 : 4))));
  const isSubject = highlight === id || (isLeader && highlight === `part:${part}`);
  const highlightedOffsets = isSubject
    ? range(from, leo)
    : replica.tail.filter(({ rec }) => rec === journey?.rec).map(({ offset }) => offset);
  const lost = replica.tail.filter(
    ({ rec, offset }) => offset >= from && rec !== null && partition.lost.some((cell) => cell.rec === rec),
  );
  const diverged = range(Math.max(from, replica.diverges_at ?? leo), leo).filter(
    (offset) => !lost.some((cell) => cell.offset === offset),
  );
  const boxOf = (offset: number) => ({ x: x + (offset - from) * pitch, y: y - height / 2, width: pitch - 2, height });
  const hasGap = missing > 0 && (role !== "follower" || missing > 2);
  const word = termOf(useContext(SelectionContext)?.value);
  const inset = layout.columnWidth > 100 ? 8 : 4;
  const knownRole = knownRoleOf(state, partition, replica);
  const caption = knownRole === role ? replicaCaption(layout, column, replica) : fit(knownRole, layout.columnWidth - 4);
  const isLanding = latestEvent?.kind === "log.copied" && latestEvent.d.broker === replica.id;
  const top = y - leaderHeight / 2 - 4;
  return (
    <Selectable
      id={id}
      label={`${nameOf(id)}, ${knownRole}${hasGap ? `, ${count(missing, "record")} missing` : ""}, topic ${column.topic.id}`}
      box={{ x: x - inset, y: top, width: cells * pitch + 2 * inset - 2, height: y + captionDrop + 5 - top }}
    >
      <g class={!broker.is_running ? "unavailable" : isLanding ? "lands" : ""} data-word="Replica">
        {layout.hide.includes("records") ? (
          <rect
            class={isLeader ? "record" : role === "follower" ? "thread" : "late"}
            {...boxOf(from)}
            width={cells * pitch - 2}
            rx={3}
          />
        ) : (
          <Strip
            x={x}
            y={y}
            pitch={pitch}
            height={height}
            first={from}
            start={Math.min(replica.start, leo)}
            end={leo}
            isLeader={isLeader}
            hw={partition.hw}
            highlight={highlightedOffsets}
            isGap={compactedOn(replica)}
            cells={cellsOn(replica)}
            isNumbered={isLeader && layout.isNumbered}
          />
        )}
      </g>
      {lost.map(({ offset }) => (
        <LostCell {...boxOf(offset)} />
      ))}
      {replica.damage &&
        range(Math.max(from, replica.damage.from), Math.min(leo, replica.damage.to)).map((offset) => (
          <Crack {...boxOf(offset)} />
        ))}
      {diverged.length > 0 && (
        <path class="orphan on-disk" d={diverged.map((offset) => `${cellPath(boxOf(offset))}z`).join("")} />
      )}
      {hasGap && (
        <Gap
          from={x + (leo - from) * pitch + 2}
          to={x + (partition.leo - first) * pitch - 2}
          y={y}
          height={Math.max(14, height)}
          missing={missing}
        />
      )}
      {isLeader && partition.lso < partition.hw && (
        <LsoLine x={x + Math.max(0, partition.lso - from) * pitch - 1} top={top - 1} bottom={y + height / 2 + 3} />
      )}
      {(isLeader && termMark(word, layout, column, replica, y)) || (
        <text
          class={role === "offline" ? "bad" : withHighlight("", isSubject)}
          data-word={caption.includes("LSO") ? "Last stable offset (LSO)" : undefined}
          x={x}
          y={y + captionDrop}
        >
          {caption}
        </text>
      )}
    </Selectable>
  );
}

/** Marks an offset or a key on the leader while its glossary term is selected. The label replaces the caption. */
function termMark(word: GlossaryTerm | undefined, layout: ClusterLayout, column: Column, { tail }: Replica, y: number) {
  const [{ x, first }, { hw, leo, lso }, height] = [column, column.partition, layout.leaderHeight];
  const mark = (appearance: string, path: string, ...alternatives: string[]) => (
    <g data-word={word}>
      <path class={appearance} d={path} />
      <text x={x} y={y + layout.captionDrop}>
        {fit(alternatives, layout.columnWidth - 4)}
      </text>
    </g>
  );
  const left = (offset: number) => x + Math.max(0, offset - first) * layout.pitch;
  const line = (offset: number, ...names: string[]) =>
    mark(
      "highlight",
      `M${left(offset) - 1} ${y - height / 2 - 5}v${height + 8}`,
      ...names.map((name) => `${name} ${number(offset)}`),
      number(offset),
    );
  if (word === "High watermark") return line(hw, "high watermark", "HW");
  if (word === "Log end offset (LEO)") return line(leo, "LEO");
  if (word === "Last stable offset (LSO)") return line(lso, "LSO");
  const cell = tail.findLast(({ key, offset }) => key && offset >= first);
  if (word !== "Key" || !cell?.key) return null;
  const box = { x: left(cell.offset), y: y - height / 2, width: layout.pitch - 2, height };
  return mark("highlight-frame", `${cellPath(box)}z`, cell.key);
}

function Gap({ from, to, y, height, missing }: Record<"from" | "to" | "y" | "height" | "missing", number>) {
  if (to <= from) return null;
  return (
    <>
      <path class="late" d={`M${from} ${y - height / 2 + 0.5}H${to}M${from} ${y + height / 2 - 0.5}H${to}`} />
      <text class="mid" x={(from + to) / 2} y={y + 4}>
        {fit([number(missing), ""], to - from)}
      </text>
    </>
  );
}
