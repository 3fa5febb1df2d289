import type { ComponentChildren } from "preact";
import { PowerSwitch } from "../cluster/controls";
import type { Broker, Fault } from "../contract";
import { Controls } from "../marks/controls";
import { Selectable } from "../marks/drawing";
import type { Box } from "../marks/geometry";
import { fit } from "../marks/measure";
import { MachineBox } from "../marks/shapes";
import { processCaption } from "../text/names";

/** The width of the power switch, the name and the caption. */
export const BROKER_LABEL_WIDTH = 116;

interface BrokerRowProps {
  broker: Broker;
  box: Box;
  /** Shown below the name, unless the broker has a fault. */
  caption: string;
  /** Describes `children` for screen readers. */
  content: string;
  /** The fault that the power switch injects. */
  switchedOff: Fault;
  isHighlighted: boolean;
  children: ComponentChildren;
}

/** A broker's box with its name and its power switch. */
export function BrokerRow({ broker, box, caption, content, switchedOff, isHighlighted, children }: BrokerRowProps) {
  const [id, name, y] = [`broker:${broker.id}`, `Broker ${broker.id}`, box.y + box.height / 2];
  const status = processCaption(broker.faults, broker.is_running);
  return (
    <>
      <Selectable id={id} label={[name, status ?? caption, content].filter(Boolean).join(", ")} box={box}>
        <MachineBox {...box} isDown={!broker.is_running} />
        <text class={isHighlighted ? "name now" : "name"} x={36} y={y - 3}>
          {name}
        </text>
        <text class={status ? "bad" : undefined} x={36} y={y + 14}>
          {fit(status ?? caption, BROKER_LABEL_WIDTH - 38)}
        </text>
        <g class={broker.is_running ? undefined : "unavailable"}>{children}</g>
      </Selectable>
      <Controls>
        <PowerSwitch kind="brokerPower" target={id} faults={broker.faults} fault={switchedOff} x={19} y={y} />
      </Controls>
    </>
  );
}
