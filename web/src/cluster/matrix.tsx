import { useContext } from "preact/hooks";
import type { Replica } from "../contract";
import { Pick, Picking } from "../marks/drawing";
import { range } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Plate, Ring, sessionLeft } from "../marks/shapes";
import { cellPath, LostCell, Strip } from "../marks/strip";
import { count, number } from "../words/format";
import { wordOf, type Word } from "../words/glossary";
import { nameOf } from "../words/names";
import { inked, type Layer } from "./layer";
import { rowOf, type Column, type Plan } from "./plan";
import { brokerTrouble, compactedOn, missingOn, roleOf } from "./things";

export const LEADER_HEIGHT = 26;
export const FOLLOWER_HEIGHT = 18;
/** A state names at most so many lost records of a partition. */
const MAX_LOST = 12;

export function Headings(layer: Layer) {
  const { plan, state, ink } = layer;
  const isAlone = state.topics.length === 1;
  return (
    <>
      {state.topics.map((topic) => {
        const x = isAlone ? plan.matrix.x + (plan.ringX ? 18 : 12) : (plan.columns.find((column) => column.topic === topic)?.x ?? 0);
        const y = plan.matrix.y - (isAlone ? 18 : 48);
        const room = isAlone ? plan.headWidth - 24 : Math.max(1, topic.partitions.length) * plan.columnWidth - 8;
        const id = `topic:${topic.id}`;
        return (
          <Pick
            key={id}
            id={id}
            label={`Topic ${topic.id}, ${count(topic.partitions.length, "partition")}`}
            box={{ x: x - 6, y: y - 17, width: room + 4, height: 24 }}
          >
            <text x={x} y={y}>
              {textWidth(`topic ${topic.id}`, "label") <= room && "topic "}
              <tspan class={inked("label", ink === id)}>{fit(topic.id, room, "label")}</tspan>
            </text>
            {!isAlone && <path class="thread" d={`M${x} ${y + 4.5}h${room}`} />}
          </Pick>
        );
      })}
      {plan.columns.map((column) => (
        <PartitionHeading key={column.part} {...layer} column={column} />
      ))}
    </>
  );
}

function PartitionHeading({ plan, ink, column: { x, part, topic, partition } }: Layer & { column: Column }) {
  const { rate, lost, leader } = partition;
  const [id, name, y] = [`part:${part}`, `P${partition.id}`, plan.matrix.y - 18];
  const records = count(partition.records, "record");
  const amount = rate ? [`${number(rate)} a second`, `${number(rate)}/s`] : [records, number(partition.records)];
  const loss = lost.length > 0 && `${lost.length}${lost.length === MAX_LOST ? "+" : ""} lost`;
  const label = [`${name} of ${topic.id}`, records, leader === null && "offline", loss].filter(Boolean).join(", ");
  return (
    <Pick id={id} label={label} box={{ x: x - 6, y: y - 17, width: plan.columnWidth - 2, height: 24 }}>
      <text x={x} y={y}>
        <tspan class={inked("label strong", ink === id)}>{name}</tspan>{" "}
        {fit([...amount, ""], plan.columnWidth - textWidth(name, "strong") - 14)}
      </text>
      {loss && (
        <>
          <LostCell x={x} y={y - 26} width={12} height={12} />
          <text class="bad strong" x={x + 16} y={y - 15}>
            {fit([loss, "lost"], plan.columnWidth - 18)}
          </text>
        </>
      )}
    </Pick>
  );
}

export function Brokers({ plan, t_us, ink }: Layer) {
  const x = plan.matrix.x + (plan.ringX ? 38 : 12);
  const room = plan.matrix.x + plan.headWidth - x - 6;
  return (
    <>
      {plan.rows.map(({ broker, box, y }) => {
        const id = `broker:${broker.id}`;
        const trouble = brokerTrouble(broker);
        const left = broker.is_fenced ? 0 : sessionLeft(t_us, broker.heard_us, broker.session_us);
        const since = brokerTrouble(broker, t_us) ?? "";
        const caption = trouble ? [since, since.replace(" ago", ""), trouble] : broker.rack && [`rack ${broker.rack}`, broker.rack];
        return (
          <g key={id}>
            <Plate {...box} isGone={!broker.is_running} />
            <Pick
              id={id}
              label={`${nameOf(id)}, ${trouble ?? "alive"}`}
              box={{ x: box.x + 4, y: box.y + 4, width: plan.headWidth - 8, height: box.height - 8 }}
            >
              {plan.ringX ? (
                <Ring x={plan.ringX} y={y} left={left} />
              ) : (
                trouble && y - box.y > 24 && <Ring x={x + 6} y={y - 17} left={left} />
              )}
              <text class={inked("name", ink === id)} x={x} y={y + 5}>
                {fit([nameOf(id), String(broker.id)], room + 4, "name")}
              </text>
              {caption && (
                <text class={trouble ? "bad" : ""} x={x} y={y + 22}>
                  {fit(caption, room)}
                </text>
              )}
            </Pick>
          </g>
        );
      })}
    </>
  );
}

export function Replicas(layer: Layer) {
  return (
    <>
      {layer.plan.columns.flatMap((column) =>
        column.partition.replicas.map((replica) => {
          const row = rowOf(layer.plan, replica.id);
          return row && <ReplicaStrip key={`${column.part}@${replica.id}`} {...layer} column={column} replica={replica} y={row.y} />;
        }),
      )}
    </>
  );
}

export function replicaCaption({ columnWidth }: Plan, { partition }: Column, replica: Replica): string {
  const wordings = {
    leader: partition.epoch > 0 ? [`leader, epoch ${partition.epoch}`, "leader"] : ["leader"],
    follower: ["follower", ""],
    "out of sync": ["out of sync", "out"],
    offline: ["offline"],
  };
  return fit(wordings[roleOf(partition, replica)], columnWidth - 4);
}

function ReplicaStrip({ plan, ink, journey, fresh, column, replica, y }: Layer & { column: Column; replica: Replica; y: number }) {
  const { x, first, part, partition } = column;
  const { pitch, cells } = plan;
  const id = `rep:${part}@${replica.id}`;
  const [role, missing, leo] = [roleOf(partition, replica), missingOn(partition, replica), replica.leo ?? partition.leo];
  const isLeader = role === "leader";
  const height = isLeader ? LEADER_HEIGHT : FOLLOWER_HEIGHT;
  // A replica that is far behind keeps a stub of its own last records, and the number says how far.
  const from = Math.max(0, Math.min(first, leo - Math.ceil(cells / 4)));
  const isSubject = ink === id || (isLeader && ink === `part:${part}`);
  const inInk =
    isSubject && isLeader ? range(from, leo) : replica.tail.filter(({ rec }) => rec === journey?.rec).map(({ offset }) => offset);
  const lost = replica.tail.filter(({ rec, offset }) => offset >= from && partition.lost.some((cell) => cell.rec === rec));
  const hasGap = missing > 0 && (role !== "follower" || missing > 2);
  const word = wordOf(useContext(Picking)?.value);
  const inset = plan.columnWidth > 100 ? 8 : 4;
  return (
    <Pick
      id={id}
      label={`${nameOf(id)}, ${role}${hasGap ? `, ${count(missing, "record")} missing` : ""}`}
      box={{ x: x - inset, y: y - 20, width: cells * pitch + 2 * inset - 2, height: 58 }}
    >
      <g class={fresh?.kind === "log.copied" && fresh.d.broker === replica.id ? "lands" : ""}>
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
          ink={inInk}
          isGap={compactedOn(replica)}
        />
      </g>
      {lost.map(({ offset }) => (
        <LostCell x={x + (offset - from) * pitch} y={y - height / 2} width={pitch - 2} height={height} />
      ))}
      {hasGap && <Gap from={x + (leo - from) * pitch + 2} to={x + (partition.leo - first) * pitch - 2} y={y} missing={missing} />}
      {(isLeader && wordMark(word, plan, column, replica, y)) || (
        <text class={role === "offline" ? "bad" : inked("", isSubject)} x={x} y={y + 31}>
          {replicaCaption(plan, column, replica)}
        </text>
      )}
    </Pick>
  );
}

/** Two words of the glossary mean what the picture leaves out. While one is picked, it stands in place of a leader's caption. */
function wordMark(word: Word | undefined, plan: Plan, column: Column, { tail }: Replica, y: number) {
  const [{ x, first }, { hw }] = [column, column.partition];
  const mark = (look: string, path: string, ...wordings: string[]) => (
    <g data-word={word}>
      <path class={look} d={path} />
      <text x={x} y={y + 31}>
        {fit(wordings, plan.columnWidth - 4)}
      </text>
    </g>
  );
  const left = (offset: number) => x + Math.max(0, offset - first) * plan.pitch;
  if (word === "High watermark") return mark("told", `M${left(hw)} ${y - 19}v38`, `high watermark ${number(hw)}`, number(hw));
  const cell = tail.findLast(({ key, offset }) => key && offset >= first);
  if (word !== "Key" || !cell?.key) return null;
  return mark(
    "told-fill",
    cellPath({ x: left(cell.offset), y: y - LEADER_HEIGHT / 2, width: plan.pitch - 2, height: LEADER_HEIGHT }),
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
