import { useContext } from "preact/hooks";
import type { Replica } from "../contract";
import { Selectable, SelectionContext } from "../marks/drawing";
import { range } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { MachineBox, Ring, sessionLeft } from "../marks/shapes";
import { cellPath, LostCell, Strip } from "../marks/strip";
import { count, number } from "../text/format";
import { termOf, type GlossaryTerm } from "../text/glossary";
import { nameOf } from "../text/names";
import { withHighlight, type Layer } from "./layer";
import { rowOf, type Column, type ClusterLayout } from "./layout";
import { brokerProblem, compactedOn, replicaLag, roleOf } from "./entities";

export const LEADER_HEIGHT = 26;
export const FOLLOWER_HEIGHT = 18;
/** The maximum length of `Partition.lost`. */
const MAX_LOST = 12;

export function Headings(layer: Layer) {
  const { layout, state, highlight } = layer;
  const isAlone = state.topics.length === 1;
  return (
    <>
      {state.topics.map((topic) => {
        const x = isAlone
          ? layout.matrix.x + (layout.ringX ? 18 : 12)
          : (layout.columns.find((column) => column.topic === topic)?.x ?? 0);
        const y = layout.matrix.y - (isAlone ? 18 : 48);
        const availableWidth = isAlone
          ? layout.headWidth - 24
          : Math.max(1, topic.partitions.length) * layout.columnWidth - 8;
        const id = `topic:${topic.id}`;
        return (
          <Selectable
            key={id}
            id={id}
            label={`Topic ${topic.id}, ${count(topic.partitions.length, "partition")}`}
            box={{ x: x - 6, y: y - 17, width: availableWidth + 4, height: 24 }}
          >
            <text x={x} y={y}>
              {textWidth(`topic ${topic.id}`, "label") <= availableWidth && "topic "}
              <tspan class={withHighlight("label", highlight === id)}>{fit(topic.id, availableWidth, "label")}</tspan>
            </text>
            {!isAlone && <path class="thread" d={`M${x} ${y + 4.5}h${availableWidth}`} />}
          </Selectable>
        );
      })}
      {layout.columns.map((column) => (
        <PartitionHeading key={column.part} {...layer} column={column} />
      ))}
    </>
  );
}

function PartitionHeading({ layout, highlight, column: { x, part, topic, partition } }: Layer & { column: Column }) {
  const { rate, lost, leader } = partition;
  const [id, name, y] = [`part:${part}`, `P${partition.id}`, layout.matrix.y - 18];
  const records = count(partition.records, "record");
  const amount = rate ? [`${number(rate)} a second`, `${number(rate)}/s`] : [records, number(partition.records)];
  const loss = lost.length > 0 && `${lost.length}${lost.length === MAX_LOST ? "+" : ""} lost`;
  const label = [`${name} of ${topic.id}`, records, leader === null && "offline", loss].filter(Boolean).join(", ");
  return (
    <Selectable id={id} label={label} box={{ x: x - 6, y: y - 17, width: layout.columnWidth - 2, height: 24 }}>
      <text x={x} y={y}>
        <tspan class={withHighlight("label strong", highlight === id)}>{name}</tspan>{" "}
        {fit([...amount, ""], layout.columnWidth - textWidth(name, "strong") - 14)}
      </text>
      {loss && (
        <>
          <LostCell x={x} y={y - 26} width={12} height={12} />
          <text class="bad strong" x={x + 16} y={y - 15}>
            {fit([loss, "lost"], layout.columnWidth - 18)}
          </text>
        </>
      )}
    </Selectable>
  );
}

export function Brokers({ layout, t_us, highlight }: Layer) {
  const x = layout.matrix.x + (layout.ringX ? 38 : 12);
  const availableWidth = layout.matrix.x + layout.headWidth - x - 6;
  return (
    <>
      {layout.rows.map(({ broker, box, y }) => {
        const id = `broker:${broker.id}`;
        const problem = brokerProblem(broker);
        const left = broker.is_fenced ? 0 : sessionLeft(t_us, broker.last_heartbeat_us, broker.session_us);
        const since = brokerProblem(broker, t_us) ?? "";
        const caption = problem
          ? [since, since.replace(" ago", ""), problem]
          : broker.rack && [`rack ${broker.rack}`, broker.rack];
        return (
          <g key={id}>
            <MachineBox {...box} isDown={!broker.is_running} />
            <Selectable
              id={id}
              label={`${nameOf(id)}, ${problem ?? "alive"}`}
              box={{ x: box.x + 4, y: box.y + 4, width: layout.headWidth - 8, height: box.height - 8 }}
            >
              {layout.ringX ? (
                <Ring x={layout.ringX} y={y} left={left} />
              ) : (
                problem && y - box.y > 24 && <Ring x={x + 6} y={y - 17} left={left} />
              )}
              <text class={withHighlight("name", highlight === id)} x={x} y={y + 5}>
                {fit([nameOf(id), String(broker.id)], availableWidth + 4, "name")}
              </text>
              {caption && (
                <text class={problem ? "bad" : ""} x={x} y={y + 22}>
                  {fit(caption, availableWidth)}
                </text>
              )}
            </Selectable>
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
                y={row.y}
              />
            )
          );
        }),
      )}
    </>
  );
}

export function replicaCaption({ columnWidth }: ClusterLayout, { partition }: Column, replica: Replica): string {
  const alternatives = {
    leader: partition.epoch > 0 ? [`leader, epoch ${partition.epoch}`, "leader"] : ["leader"],
    follower: ["follower", ""],
    "out of sync": ["out of sync", "out"],
    offline: ["offline"],
  };
  return fit(alternatives[roleOf(partition, replica)], columnWidth - 4);
}

function ReplicaStrip({
  layout,
  highlight,
  journey,
  latestEvent,
  column,
  replica,
  y,
}: Layer & { column: Column; replica: Replica; y: number }) {
  const { x, first, part, partition } = column;
  const { pitch, cells } = layout;
  const id = `rep:${part}@${replica.id}`;
  const [role, missing, leo] = [
    roleOf(partition, replica),
    replicaLag(partition, replica),
    replica.leo ?? partition.leo,
  ];
  const isLeader = role === "leader";
  const height = isLeader ? LEADER_HEIGHT : FOLLOWER_HEIGHT;
  // A replica that is far behind still shows its last few records. `Gap` shows how many it is missing.
  const from = Math.max(0, Math.min(first, leo - Math.ceil(cells / 4)));
  const isSubject = highlight === id || (isLeader && highlight === `part:${part}`);
  const highlightedOffsets =
    isSubject && isLeader
      ? range(from, leo)
      : replica.tail.filter(({ rec }) => rec === journey?.rec).map(({ offset }) => offset);
  const lost = replica.tail.filter(
    ({ rec, offset }) => offset >= from && partition.lost.some((cell) => cell.rec === rec),
  );
  const hasGap = missing > 0 && (role !== "follower" || missing > 2);
  const word = termOf(useContext(SelectionContext)?.value);
  const inset = layout.columnWidth > 100 ? 8 : 4;
  return (
    <Selectable
      id={id}
      label={`${nameOf(id)}, ${role}${hasGap ? `, ${count(missing, "record")} missing` : ""}`}
      box={{ x: x - inset, y: y - 20, width: cells * pitch + 2 * inset - 2, height: 58 }}
    >
      <g class={latestEvent?.kind === "log.copied" && latestEvent.d.broker === replica.id ? "lands" : ""}>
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
        />
      </g>
      {lost.map(({ offset }) => (
        <LostCell x={x + (offset - from) * pitch} y={y - height / 2} width={pitch - 2} height={height} />
      ))}
      {hasGap && (
        <Gap from={x + (leo - from) * pitch + 2} to={x + (partition.leo - first) * pitch - 2} y={y} missing={missing} />
      )}
      {(isLeader && termMark(word, layout, column, replica, y)) || (
        <text class={role === "offline" ? "bad" : withHighlight("", isSubject)} x={x} y={y + 31}>
          {replicaCaption(layout, column, replica)}
        </text>
      )}
    </Selectable>
  );
}

/**
 * Marks the high watermark or a record's key while the glossary term "High watermark" or "Key" is selected. The drawing
 * normally shows neither. The mark's label replaces the leader's caption.
 */
function termMark(word: GlossaryTerm | undefined, layout: ClusterLayout, column: Column, { tail }: Replica, y: number) {
  const [{ x, first }, { hw }] = [column, column.partition];
  const mark = (appearance: string, path: string, ...alternatives: string[]) => (
    <g data-word={word}>
      <path class={appearance} d={path} />
      <text x={x} y={y + 31}>
        {fit(alternatives, layout.columnWidth - 4)}
      </text>
    </g>
  );
  const left = (offset: number) => x + Math.max(0, offset - first) * layout.pitch;
  if (word === "High watermark")
    return mark("highlight", `M${left(hw)} ${y - 19}v38`, `high watermark ${number(hw)}`, number(hw));
  const cell = tail.findLast(({ key, offset }) => key && offset >= first);
  if (word !== "Key" || !cell?.key) return null;
  return mark(
    "highlight-fill",
    cellPath({ x: left(cell.offset), y: y - LEADER_HEIGHT / 2, width: layout.pitch - 2, height: LEADER_HEIGHT }),
    cell.key,
  );
}

function Gap({ from, to, y, missing }: { from: number; to: number; y: number; missing: number }) {
  if (to <= from) return null;
  return (
    <>
      <path class="late" d={`M${from} ${y - 8.5}H${to}M${from} ${y + 8.5}H${to}`} />
      <text class="mid" x={(from + to) / 2} y={y + 4}>
        {fit([number(missing), ""], to - from)}
      </text>
    </>
  );
}
