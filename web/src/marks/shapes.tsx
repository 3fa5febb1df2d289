import { isMotionReduced } from "../shell/preferences";
import { clamp, curve, type Box, type Point } from "./geometry";
import type { Kind } from "./kind";

/** Returns the remaining fraction of a session, or 1 if the last heartbeat is unknown. */
export const sessionLeft = (t_us: number, last_heartbeat_us: number | null, session_us: number) =>
  last_heartbeat_us === null || session_us <= 0 ? 1 : clamp(1 - (t_us - last_heartbeat_us) / session_us, 0, 1);

/** A countdown ring: full when `left` is 1, empty and red when it is 0. */
export function Ring({ x, y, left }: Point & { left: number }) {
  if (left <= 0) return <circle class="ring-empty" cx={x} cy={y} r={5} />;
  const percent = isMotionReduced.value ? Math.ceil(left * 4) * 25 : Math.ceil(left * 100);
  return (
    <>
      <circle class="ring" cx={x} cy={y} r={5} />
      <circle
        class="beat"
        cx={x}
        cy={y}
        r={5}
        pathLength={100}
        stroke-dasharray={`${percent} 100`}
        transform={`rotate(-90 ${x} ${y})`}
      />
    </>
  );
}

/** The background box of a machine. A stopped machine is drawn as an outline. */
export function MachineBox({ x, y, width, height, isDown, kind = "broker" }: Box & { isDown?: boolean; kind?: Kind }) {
  const inset = isDown ? 0.5 : 0;
  return (
    <rect
      class={isDown ? "plate-gone" : "plate"}
      data-kind={kind}
      x={x + inset}
      y={y + inset}
      width={width - 2 * inset}
      height={height - 2 * inset}
      rx={12}
    />
  );
}

type SymbolProps = Point & { appearance?: "control-role" | "highlight-fill" | "ring-empty" };

/** The symbol for a controller or a coordinator. */
export function Diamond({ x, y, appearance = "control-role" }: SymbolProps) {
  return <path class={appearance} data-kind="control" d={`m${x} ${y - 6} 6 6-6 6-6-6z`} />;
}

/** The symbol for the Schema Registry: a document with a folded corner. */
export function RegistryMark({ x, y, appearance = "control-role" }: SymbolProps) {
  return <path class={appearance} data-kind="control" d={`m${x - 5} ${y - 6}h6l4 4v8h-10z`} />;
}

/** An arrow for an election or assignment, curving from the controller or coordinator (`Diamond`) up to a `Ring`. */
export function DecisionArrow({ from, to }: { from: Point; to: Point }) {
  const bow = Math.min(36, (from.y - to.y) / 3);
  return (
    <>
      <path
        class="highlight"
        d={`M${from.x - 8} ${from.y - 4}C${from.x - 21} ${from.y - 4 - bow} ${to.x - 23} ${to.y + 10 + bow} ${to.x - 10} ${to.y + 10}`}
      />
      <path class="highlight-tip" d={`m${to.x - 16.5} ${to.y + 12.5} 7.5-4.5 1.5 8.5`} />
    </>
  );
}

/** Two red bars that mark a broken connection. */
export const DisconnectMark = ({ x, y }: Point) => <path class="severed" d={`M${x - 2.5} ${y - 6}v12m5 0v-12`} />;

/** A connection, highlighted while the tracked request is in flight on it. */
export function ConnectionLine({
  from,
  to,
  isHighlighted,
  isCut,
}: {
  from: Point;
  to: Point;
  isHighlighted?: boolean;
  isCut?: boolean;
}) {
  return (
    <>
      <path class={isHighlighted ? "highlight" : "thread"} d={curve(from, to)} />
      {isCut && <DisconnectMark x={(from.x + to.x) / 2} y={(from.y + to.y) / 2} />}
    </>
  );
}

/** An assigned partition, or a placeholder for a revoked one. `y` is the vertical center. */
export function Chip({
  x,
  y,
  width = 40,
  height = 26,
  appearance = "held",
  name,
}: Point & Partial<Box> & { appearance?: string; name?: string }) {
  return (
    <>
      <rect
        class={appearance}
        x={x + 0.5}
        y={y - height / 2 + 0.5}
        width={Math.max(0, width - 1)}
        height={height - 1}
        rx={5}
      />
      {name && (
        <text class="held-name" x={x + width / 2} y={y + 4.5}>
          {name}
        </text>
      )}
    </>
  );
}
