import type { ComponentChildren } from "preact";
import { type Point, range } from "../../marks/geometry";
import { Chip, MachineBox, Ring } from "../../marks/shapes";
import { Strip } from "../../marks/strip";

const Log = ({ end, highlight, ...at }: Point & { end: number; highlight?: number[] }) => (
  <Strip {...at} pitch={20} height={24} first={0} end={end} highlight={highlight} isLeader />
);

/** Draws three machines. The one in row `stopped` is down. */
function Machines({ stopped }: { stopped: number }) {
  return range(0, 3).map((row) => {
    const box = { x: 28, y: 46 + row * 52, width: 232, height: 44 };
    return (
      <>
        {row === stopped ? <MachineBox {...box} isDown /> : <rect class="raised" {...box} rx={12} />}
        <Ring x={50} y={box.y + 22} left={row === stopped ? 0 : 0.9 - row / 10} />
      </>
    );
  });
}

/** The pictures of the first six scenarios, by slug. */
export const THUMBNAILS: Record<string, ComponentChildren> = {
  "kafka-101": (
    <>
      <rect class="highlight-fill" x={26} y={113} width={14} height={14} rx={2.5} />
      <path class="highlight" d="M40 120H76" />
      <Log x={84} y={120} end={6} highlight={[5]} />
      <path class="highlight-next" d="M212 120H236" />
      <Ring x={252} y={120} left={0.88} />
      <text x={26} y={152}>
        checkout
      </text>
      <text class="end" x={262} y={152}>
        billing
      </text>
    </>
  ),
  "consumer-crash": (
    <>
      <Machines stopped={1} />
      <Chip x={206} y={68} name="P0" />
      <Chip x={206} y={120} appearance="held-gone" />
      <path class="highlight-next" d="M226 139V154" />
      <Chip x={206} y={172} name="P1" appearance="held highlight-fill" />
    </>
  ),
  "broker-crash": (
    <>
      <Machines stopped={0} />
      <Log x={84} y={120} end={8} highlight={range(0, 8)} />
      {[68, 172].map((y) => (
        <Strip x={84} y={y} pitch={20} height={16} first={0} end={8} isLeader={false} />
      ))}
    </>
  ),
  "hot-partition": [3, 10, 2].map((end, id) => (
    <>
      <text class={id === 1 ? "now" : undefined} x={28} y={72 + id * 52}>
        P{id}
      </text>
      <Log x={60} y={68 + id * 52} end={end} highlight={id === 1 ? range(0, end) : []} />
    </>
  )),
  "scaling-consumers": [56, 88, 120, 152, 184].map((y, id) =>
    id < 3 ? (
      <>
        <Chip x={60} y={y} name={`P${id}`} />
        <path class="thread" d={`M106 ${y}H182`} />
        <Ring x={196} y={y} left={0.9 - id / 10} />
      </>
    ) : (
      <>
        <circle class="highlight" cx={196} cy={y} r={5} />
        <text class="now" x={210} y={y + 4}>
          idle
        </text>
      </>
    ),
  ),
  "many-groups": (
    <>
      <Log x={34} y={112} end={11} />
      <path class="committed" d="M233 130l6 9h-12zM173 130l6 9h-12z" />
      <path class="highlight-fill" d="M34 130l6 9H28z" />
      <path class="highlight-next" d="M48 135H160" />
      <text class="now" x={28} y={158}>
        audit
      </text>
      <text class="mid" x={173} y={158}>
        shipping
      </text>
      <text class="mid" x={233} y={158}>
        billing
      </text>
    </>
  ),
};
