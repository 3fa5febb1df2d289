import { useContext } from "preact/hooks";
import type { Command, Partition, Replica } from "../contract";
import { CommandContext } from "../controls/commands";
import { Controls, DrawnButton } from "../marks/controls";
import { Drawing, Sized } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit } from "../marks/measure";
import { Strip } from "../marks/strip";
import { BROKER_LABEL_WIDTH, BrokerRow } from "./broker-row";
import type { DrawingProps } from "./figure";

const [TOP, ROW, BOX_HEIGHT, PITCH] = [42, 66, 58, 18];

/** Moves a partition's last replica to `broker`. */
export const moveTo = (broker: number, partition: number, replicas: number[]): Command => ({
  type: "reassign",
  target: `part:orders/${partition}`,
  brokers: [...replicas.slice(0, -1), broker],
});

/** Draws which brokers have which replicas, with a row per broker and a column per partition. */
export function Placement({ moment: { state }, highlight }: DrawingProps) {
  const partitions = state.topics[0]?.partitions ?? [];
  return (
    <Sized>
      {(width) => {
        const start = BROKER_LABEL_WIDTH + (width < 520 ? 0 : 32);
        const column = Math.floor((width - start) / partitions.length);
        const left = ({ id }: Partition) => start + id * column;
        return (
          <Drawing width={width} height={TOP + state.brokers.length * ROW - 8} label="The replicas on each broker">
            <text class="end" x={start - 12} y={31}>
              list of replicas
            </text>
            {partitions.map((partition) => (
              <>
                <text
                  class={`name ${highlight === `part:orders/${partition.id}` ? "now" : ""}`}
                  x={left(partition)}
                  y={13}
                >
                  P{partition.id}
                </text>
                <text class="label" x={left(partition)} y={31}>
                  {partition.replicas.map(({ id }) => id).join(", ")}
                </text>
              </>
            ))}
            {state.brokers.map((broker, row) => {
              const y = TOP + row * ROW;
              const held = partitions.flatMap((partition) =>
                partition.replicas.filter(({ id }) => id === broker.id).map((replica) => ({ partition, replica })),
              );
              const free = partitions.filter((partition) => !held.some((it) => it.partition === partition));
              return (
                <>
                  <BrokerRow
                    broker={broker}
                    box={{ x: 0, y, width, height: BOX_HEIGHT }}
                    caption={`leads ${partitions.filter(({ leader }) => leader === broker.id).length}`}
                    content={held.map((it) => `P${it.partition.id} ${roleOf(it.partition, broker.id)[0]}`).join(", ")}
                    switchedOff="stop"
                    isHighlighted={highlight === `broker:${broker.id}`}
                  >
                    {held.map((it) => (
                      <HeldReplica {...it} x={left(it.partition)} y={y} width={column - 8} />
                    ))}
                  </BrokerRow>
                  <Controls>
                    {free.map((partition) => (
                      <MoveButton partition={partition} broker={broker.id} x={left(partition) + 9} y={y + 29} />
                    ))}
                  </Controls>
                </>
              );
            })}
          </Drawing>
        );
      }}
    </Sized>
  );
}

/** Returns alternatives for a replica's caption, longest first. */
function roleOf({ leader, isr, adding, removing, replicas }: Partition, broker: number): string[] {
  const role = broker === leader ? "leader" : isr.includes(broker) ? "follower" : "out of sync";
  if (adding.includes(broker)) return ["being added", "adding"];
  if (removing.includes(broker)) return [`${role}, to be removed`, "leaving"];
  return replicas[0]?.id === broker ? [`${role}, preferred`, role] : [role];
}

function HeldReplica(props: Point & { partition: Partition; replica: Replica; width: number }) {
  const { partition, replica, x, y, width } = props;
  const isLeader = partition.leader === replica.id;
  const isMoving = [...partition.adding, ...partition.removing].includes(replica.id);
  const font = isLeader ? "strong" : "caption";
  return (
    <>
      <text class={`${isLeader ? "label strong" : ""} ${isMoving ? "now" : ""}`} x={x} y={y + 20}>
        {fit(roleOf(partition, replica.id), width, font)}
      </text>
      <Strip
        x={x}
        y={y + 38}
        pitch={PITCH}
        height={20}
        first={Math.max(0, partition.leo - Math.floor(width / PITCH))}
        end={replica.leo ?? 0}
        cells={replica.tail}
        isLeader={isLeader}
      />
    </>
  );
}

function MoveButton({ partition, broker, ...at }: Point & { partition: Partition; broker: number }) {
  const send = useContext(CommandContext);
  const replicas = partition.replicas.map(({ id }) => id).filter((id) => !partition.removing.includes(id));
  return (
    <DrawnButton
      {...at}
      icon="add"
      name={`Move P${partition.id} from Broker ${replicas.at(-1)} to Broker ${broker}`}
      onClick={async () => send?.(moveTo(broker, partition.id, replicas))}
    />
  );
}
