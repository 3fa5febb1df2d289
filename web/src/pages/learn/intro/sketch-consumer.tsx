import { PowerSwitch } from "../../../cluster/controls";
import { memberId } from "../../../cluster/entities";
import { Controls } from "../../../marks/controls";
import { Selectable } from "../../../marks/drawing";
import { fit } from "../../../marks/measure";
import { MachineBox, Ring, sessionLeft } from "../../../marks/shapes";
import { number } from "../../../text/format";
import { partitionNames } from "../../../text/names";
import { isOff } from "./captions";
import type { ConsumerRow, SketchPart } from "./sketch-layout";

/** The lag from which it is shown as a problem, and the lag that fills the bar. */
const [HIGH_LAG, FULL_LAG] = [6, 40];

/** Returns the partitions that a consumer owns. A static member owns them while it is down, too. */
export const partitionsReadBy = ({ group, member }: ConsumerRow) =>
  group.offsets.filter(({ owner }) => owner === member.id).map(({ id }) => id);

export function SketchConsumer({ moment, layout, hasGroup, consumer }: SketchPart & { consumer: ConsumerRow }) {
  const { group, member, name, box } = consumer;
  const [id, owned, x] = [memberId(group, member), partitionsReadBy(consumer), box.x + 10];
  const lag = owned.reduce((sum, partition) => sum + (group.offsets[partition]?.lag ?? 0), 0);
  const work = owned.length > 0 ? `reads ${partitionNames(owned)}` : member.state === "idle" ? "idle" : "waiting";
  const status = isOff(member) ? "off" : layout.isShared ? work : "consumer";
  const [isBehind, room] = [lag >= HIGH_LAG, box.width - 20];
  return (
    <>
      <Selectable id={id} label={`${name}, ${status}${owned.length > 0 ? `, lag ${lag}` : ""}`} box={box}>
        <MachineBox {...box} kind="consumer" isDown={isOff(member)} />
        {hasGroup && (
          <Ring x={x + 5} y={box.y + 16} left={sessionLeft(moment.t_us, member.last_heartbeat_us, group.session_us)} />
        )}
        <text class="name" x={x + (hasGroup ? 17 : 0)} y={box.y + 21}>
          {name}
        </text>
        <text class={isOff(member) ? "bad strong" : ""} x={x} y={box.y + 38}>
          {fit([status, partitionNames(owned)], room)}
        </text>
        {owned.length > 0 && (
          <>
            <text class={isBehind ? "bad strong" : ""} x={x} y={box.y + 55}>
              lag {number(lag)}
            </text>
            <rect
              class={isBehind ? "lost" : "lag"}
              x={x}
              y={box.y + 60}
              width={room * Math.min(1, lag / FULL_LAG)}
              height={4}
              rx={2}
            />
          </>
        )}
      </Selectable>
      <Controls>
        <PowerSwitch
          kind="consumerPower"
          target={id}
          name={name}
          faults={member.faults}
          x={box.x + box.width - 16}
          y={box.y + 16}
        />
      </Controls>
    </>
  );
}
