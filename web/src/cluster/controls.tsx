// The controls of brokers, producers and groups, which all drawings share. Each draws nothing unless `CommandContext`
// is provided.

import type { ActiveFault, Broker, Command, Fault, Group, Id, Producer } from "../contract";
import { PROCESSING_TIMES_US } from "../controls/choices";
import { useCommands, type ControlKind } from "../controls/commands";
import { BUTTON_PITCH, Controls, DrawnButton, DrawnSlider } from "../marks/controls";
import type { Box, Point } from "../marks/geometry";
import { duration, number } from "../text/format";
import { endsProcess, nameOf } from "../text/names";

const RATES = [0, 1, 2, 5, 10, 20, 50];
/** The width that `MemberButtons` needs. */
export const MEMBER_BUTTONS_WIDTH = 2 * BUTTON_PITCH;

interface SwitchProps extends Point {
  target: Id;
  faults: ActiveFault[];
}

/** Crashes a broker or a consumer, or restarts it. */
export function PowerSwitch(props: SwitchProps & { kind: ControlKind; name?: string; fault?: Fault }) {
  const { kind, target, faults, name = nameOf(target), fault = "crash", ...at } = props;
  const send = useCommands(kind);
  const isOn = !faults.some((active) => active.fault === fault || endsProcess(active.fault));
  return (
    send && (
      <DrawnButton
        {...at}
        icon="power"
        name={`Power of ${name}`}
        hint={`${!isOn ? "Restart" : fault === "crash" ? "Crash" : "Switch off"} ${name}`}
        isOn={isOn}
        isFaulty={!isOn}
        onClick={() => send(isOn ? { type: "fault", fault, target } : { type: "heal", target })}
      />
    )
  );
}

/** Cuts or slows the links from a broker to the other brokers, or from a client to all brokers. */
export function LinkSwitch({ fault, target, faults, ...at }: SwitchProps & { fault: Fault & ("cut" | "slow") }) {
  const send = useCommands("links");
  if (!send || faults.some(({ fault }) => endsProcess(fault))) return null;
  const isBroker = target.startsWith("broker:");
  const links = `the links between ${nameOf(target)} and the ${isBroker ? "other brokers" : "brokers"}`;
  const name = `${fault === "cut" ? "Cut" : "Slow down"} ${links}`;
  const isOn = faults.some((active) => active.fault === fault);
  const inject = ({ fault, from, delay_us }: Pick<ActiveFault, "fault"> & Partial<ActiveFault>): Command => ({
    type: "fault",
    fault,
    target,
    from: from ?? undefined,
    delay_us: delay_us ?? undefined,
  });
  // `heal` clears all faults of the target, so the other ones are injected again.
  const commands: Command[] = isOn
    ? [{ type: "heal", target }, ...faults.filter((active) => active.fault !== fault).map(inject)]
    : [inject({ fault, from: isBroker && fault === "cut" ? "brokers" : null })];
  return (
    <DrawnButton
      {...at}
      icon={fault}
      name={name}
      hint={isOn ? `Repair ${links}` : name}
      isOn={isOn}
      isFaulty={isOn}
      onClick={() => send(...commands)}
    />
  );
}

/**
 * Draws a broker's switches in a line above its name, which starts at `name`. If the broker's box has no room there,
 * the power switch sits on the box's left edge and the links' switch on its right edge.
 */
export function BrokerSwitches({ broker, box, name }: { broker: Broker; box: Box; name: Point }) {
  const subject = { target: `broker:${broker.id}`, faults: broker.faults };
  const isRoomy = name.y - box.y >= 22;
  const at = (index: number) =>
    isRoomy
      ? { x: name.x + 9 + index * BUTTON_PITCH, y: name.y - 21 }
      : { x: box.x + index * box.width, y: box.y + box.height - 10 };
  return (
    <Controls>
      <PowerSwitch {...subject} {...at(0)} kind="brokerPower" />
      <LinkSwitch {...subject} {...at(1)} fault="cut" />
      {isRoomy && <LinkSwitch {...subject} {...at(2)} fault="slow" />}
    </Controls>
  );
}

/** Removes a group's last consumer, or adds one. `x` is the right edge. */
export function MemberButtons({ group, x, y }: Point & { group: Group }) {
  const send = useCommands("members");
  if (!send) return null;
  const last = group.members.at(-1);
  return (
    <>
      {last && (
        <DrawnButton
          x={x - 1.5 * BUTTON_PITCH}
          y={y}
          icon="remove"
          name={`Remove a consumer from ${group.id}`}
          onClick={() => send({ type: "remove", target: `cons:${group.id}/${last.id}` })}
        />
      )}
      <DrawnButton
        x={x - BUTTON_PITCH / 2}
        y={y}
        icon="add"
        name={`Add a consumer to ${group.id}`}
        onClick={() => send({ type: "add", what: "member", group: group.id })}
      />
    </>
  );
}

export function RateSlider({ producer: { id, rate }, ...at }: Point & { producer: Producer }) {
  const send = useCommands("rate");
  return (
    send && (
      <DrawnSlider
        {...at}
        name={`Records per second of ${id}`}
        value={rate}
        values={RATES}
        format={(value) => `${number(value)} rec./s`}
        onChange={(value) => send({ type: "set", target: `prod:${id}`, key: "rate", value })}
      />
    )
  );
}

export function ProcessingSlider({ group: { id, process_us }, ...at }: Point & { group: Group }) {
  const send = useCommands("processing");
  return (
    send && (
      <DrawnSlider
        {...at}
        name={`Work per record of ${id}`}
        value={process_us ?? 0}
        values={PROCESSING_TIMES_US}
        format={(value) => `${duration(value)}/rec.`}
        onChange={(value) => send({ type: "set", target: `group:${id}`, key: "process_us", value })}
      />
    )
  );
}
