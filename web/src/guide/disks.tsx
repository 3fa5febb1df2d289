import { Drawing, Sized } from "../marks/drawing";
import { Strip } from "../marks/strip";
import { count } from "../text/format";
import { BROKER_LABEL_WIDTH, BrokerRow } from "./broker-row";
import type { DrawingProps } from "./figure";

const [ROW, BOX_HEIGHT, CELL_HEIGHT, MAX_PITCH, MIN_CELLS] = [80, 72, 22, 32, 7];

/** Draws where each replica of one partition has its records: only in the page cache, or on the disk. */
export function Disks({ moment: { state, partition }, highlight }: DrawingProps) {
  const { replicas, leader, hw } = partition(0);
  const { acked, lost_acked } = state.ledger;
  const end = Math.max(...replicas.map(({ leo }) => leo ?? 0));
  const height = replicas.length * ROW + 18;
  return (
    <Sized>
      {(width) => {
        const isNarrow = width < 520;
        const x = BROKER_LABEL_WIDTH + (isNarrow ? 62 : 120);
        const pitch = Math.min(MAX_PITCH, Math.floor((width - x - 10) / MIN_CELLS));
        const first = Math.max(0, end - Math.floor((width - x - 10) / pitch));
        return (
          <Drawing width={width} height={height} label="The memory and the disk of each broker">
            {state.brokers.map((broker, row) => {
              const { leo, flushed = 0, tail } = replicas.find(({ id }) => id === broker.id) ?? {};
              const places = [
                { name: isNarrow ? "memory" : "only in memory", start: flushed, end: leo ?? 0, y: row * ROW + 19 },
                { name: isNarrow ? "disk" : "on the disk", start: 0, end: flushed, y: row * ROW + 53 },
              ];
              return (
                <BrokerRow
                  broker={broker}
                  box={{ x: 0, y: row * ROW, width, height: BOX_HEIGHT }}
                  caption={broker.id === leader ? "leader" : "follower"}
                  content={places.map(({ name, start, end }) => `${name}: ${count(end - start, "record")}`).join(", ")}
                  switchedOff="power_loss"
                  isHighlighted={highlight === `broker:${broker.id}`}
                >
                  <path class="late" d={`M${BROKER_LABEL_WIDTH} ${row * ROW + BOX_HEIGHT / 2}H${width - 12}`} />
                  {places.map(({ name, ...place }) => (
                    <>
                      <text class="end" x={x - 12} y={place.y + 4}>
                        {name}
                      </text>
                      {place.end > place.start && (
                        <Strip {...{ ...place, x, pitch, first, hw }} height={CELL_HEIGHT} cells={tail} isLeader />
                      )}
                    </>
                  ))}
                </BrokerRow>
              );
            })}
            <text class="label" y={height - 4}>
              {count(acked, "record")} acknowledged, <tspan class={lost_acked ? "bad" : ""}>{lost_acked} lost</tspan>
            </text>
          </Drawing>
        );
      }}
    </Sized>
  );
}
