import { Drawing, Sized } from "../marks/drawing";
import { MachineBox, ConnectionLine } from "../marks/shapes";
import { Strip } from "../marks/strip";
import type { DrawingProps } from "./figure";

const CELLS = 6;
const rowY = (broker: number) => broker * 68 - 40;

/** Draws a partition's replicas by rack, and the broker that a consumer in the last rack fetches from. */
export function Racks({ moment: { state, partition, billing }, highlight }: DrawingProps) {
  const { leader, replicas, hw } = partition(0);
  const source = billing?.offsets[0]?.from;
  const readerY = rowY(state.brokers.length);
  const isRead = highlight === "group:billing";
  const draw = (width: number) => {
    const right = Math.round(width * 0.68);
    const readerX = width - 60;
    return (
      <Drawing width={width} height={readerY + 30} label={`The group billing fetches from Broker ${source}`}>
        {replicas.map(({ id, leo, tail }) => (
          <>
            <MachineBox x={0} y={rowY(id) - 28} width={right} height={56} />
            <text class="name" x={14} y={rowY(id) - 3}>
              Broker {id}
            </text>
            <text x={14} y={rowY(id) + 15}>
              {state.brokers[id - 1]?.rack}, {id === leader ? "leader" : "follower"}
            </text>
            <Strip
              x={116}
              y={rowY(id)}
              pitch={Math.floor((right - 126) / CELLS)}
              height={id === leader ? 26 : 18}
              first={Math.max(0, partition(0).leo - CELLS)}
              end={leo ?? 0}
              hw={hw}
              isLeader={id === leader}
              cells={tail}
              highlight={
                isRead && id === source
                  ? [hw - 1]
                  : tail.filter(({ rec }) => highlight === `rec:${rec}`).map(({ offset }) => offset)
              }
            />
          </>
        ))}
        {source && (
          <ConnectionLine
            from={{ x: right, y: rowY(source) }}
            to={{ x: readerX - 8, y: readerY }}
            isHighlighted={isRead}
          />
        )}
        <text class={isRead ? "name now" : "name"} x={readerX} y={readerY + 5}>
          billing
        </text>
        <text x={readerX} y={readerY + 23}>
          {state.brokers.at(-1)?.rack}
        </text>
      </Drawing>
    );
  };
  return <Sized>{draw}</Sized>;
}
