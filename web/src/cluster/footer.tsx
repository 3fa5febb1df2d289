// The area below the brokers: controllers, the group coordinator, and components that are not simulated yet.

import type { Id, State } from "../contract";
import { Selectable } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { DecisionArrow, Diamond } from "../marks/shapes";
import { count } from "../text/format";
import { faultCaption, nameOf } from "../text/names";
import { withHighlight, type Layer } from "./layer";
import { rowOf, type HiddenPart, type ClusterLayout } from "./layout";
import { controllerCaption, lookUp, memberId, UNBUILT } from "./entities";

interface ControlRole {
  id: Id;
  name: string;
  caption: string;
  isBroken: boolean;
}
interface FooterLayout {
  controlRoles: (ControlRole & Point)[];
  unbuilt: (Point & { name: string })[];
  bottom: number;
}

const CONTROL_ROLE_WIDTH = 140;
/** Extra width per controller or coordinator in the wide layout, which uses a larger font. */
const WIDE_EXTRA = 10;

export function layoutFooter(
  layout: ClusterLayout,
  state: State,
  hide: HiddenPart[],
  availableWidth: number,
): FooterLayout {
  const all = hide.includes("controlRoles") ? [] : [...controllers(state), ...coordinator(layout)];
  const names = hide.includes("unbuilt") ? [] : [...UNBUILT.keys()];
  const { matrix, isStacked, ringX } = layout;
  const top = layout.bottom + (isStacked ? 26 : Math.max(32, layout.rowGap + 9));
  const left = ringX ?? 8;
  const across = Math.max(
    2,
    Math.floor(
      ((isStacked ? availableWidth : matrix.width) - 16) / (CONTROL_ROLE_WIDTH + (isStacked ? 0 : WIDE_EXTRA)),
    ),
  );
  const apart = Math.min(CONTROL_ROLE_WIDTH + 24, (isStacked ? availableWidth : matrix.width) / across);
  const controlRoles = all.map((controlRole, index) => {
    const column = !isStacked && controlRole.id.startsWith("coordinator:") && layout.groups[0];
    return {
      ...controlRole,
      ...(column
        ? { x: column.x + 12, y: top }
        : { x: left + (index % across) * apart, y: top + Math.floor(index / across) * 48 }),
    };
  });
  const below = Math.max(layout.bottom + 4, ...controlRoles.map(({ y }) => y + 30));
  const hasSpaceBeside = matrix.x > 0 && state.controller.voters.length <= 1;
  const perLine = availableWidth < 520 ? 2 : 4;
  const unbuilt = names.map((name, index) => {
    if (!hasSpaceBeside)
      return {
        name,
        x: (isStacked ? left + 14 : 0) + (index % perLine) * Math.min(apart, availableWidth / perLine),
        y: below + 20 + Math.floor(index / perLine) * 32,
      };
    return index < 2
      ? { name, x: 0, y: top + index * 24 }
      : { name, x: matrix.x + matrix.width * (index === 2 ? 0.48 : 0.78), y: top };
  });
  return { controlRoles, unbuilt, bottom: Math.max(below, ...unbuilt.map(({ y }) => y + 12)) };
}

function controllers(state: State): ControlRole[] {
  const { active, voters } = state.controller;
  if (voters.length <= 1 || state.src === "live") {
    const fault = faultCaption(voters[0]?.faults ?? []);
    return [
      {
        id: "ctrl:active",
        name: "Controller",
        caption: fault ?? controllerCaption(state),
        isBroken: fault !== null || active === null,
      },
    ];
  }
  return voters.map(({ id, faults }) => ({
    id: `ctrl:${id}`,
    name: nameOf(`ctrl:${id}`),
    caption: faultCaption(faults) ?? (id === active ? controllerCaption(state) : "stands by"),
    isBroken: faults.length > 0,
  }));
}

/** Returns one entry that represents the coordinators of all groups. Selecting it lists them in the side panel. */
function coordinator({ groups, rows }: ClusterLayout): ControlRole[] {
  const stopped = rows.find(
    ({ broker }) => !broker.is_running && groups.some(({ group }) => group.coordinator === broker.id),
  );
  const problem = stopped
    ? `was on Broker ${stopped.broker.id}`
    : groups.every(({ group }) => group.coordinator === null) && "on no broker";
  const liveMembers = new Set(
    groups.flatMap(({ group }) =>
      group.members.filter(({ state }) => state !== "dead" && state !== "out").map((member) => memberId(group, member)),
    ),
  );
  return groups.slice(0, 1).map(({ group }) => ({
    id: `coordinator:${group.id}`,
    name: "Coordinator",
    caption: problem || `hears ${count(liveMembers.size, "consumer")}`,
    isBroken: Boolean(problem),
  }));
}

export function Footer({
  layout,
  state,
  highlight,
  footer: { controlRoles, unbuilt },
}: Layer & { footer: FooterLayout }) {
  const subject = lookUp(state, highlight ?? "");
  const isElected =
    subject.log && subject.log.partition.epoch > 0 && subject.log.partition.leader === subject.broker?.id;
  const elected = isElected ? rowOf(layout, subject.broker?.id) : undefined;
  const active = controlRoles.find(({ id }) => id === `ctrl:${state.controller.active}`) ?? controlRoles[0];
  const width = CONTROL_ROLE_WIDTH + 6 + (layout.isStacked ? 0 : WIDE_EXTRA);
  return (
    <>
      {active && !layout.isStacked && <path class="pulse" d={heartbeatLines(layout, active)} />}
      {active?.x === layout.ringX && elected && !layout.isStacked && (
        <DecisionArrow from={active} to={{ x: active.x, y: elected.y }} />
      )}
      {controlRoles.map(({ id, name, caption, isBroken, x, y }) => {
        const own = lookUp(state, id);
        const isHighlighted = own.kind === subject.kind && own.voter === subject.voter;
        return (
          <Selectable key={id} id={id} label={`${name}, ${caption}`} box={{ x: x - 12, y: y - 15, width, height: 46 }}>
            <Diamond
              x={x}
              y={y}
              appearance={isBroken ? "ring-empty" : isHighlighted ? "highlight-fill" : "control-role"}
            />
            <text class={withHighlight(layout.isStacked ? "label strong" : "name", isHighlighted)} x={x + 14} y={y + 5}>
              {name}
            </text>
            <text class={isBroken ? "bad" : ""} x={x + 14} y={y + 23}>
              {fit([caption, caption.replace(/ \w+$/, "")], CONTROL_ROLE_WIDTH - 20)}
            </text>
          </Selectable>
        );
      })}
      {unbuilt.map(({ name, x, y }) => (
        <Selectable
          key={name}
          id={`unbuilt:${name}`}
          label={`${name}, not simulated yet`}
          box={{ x: x - 8, y: y - 11, width: textWidth(name) + 16, height: 24 }}
        >
          <text x={x} y={y + 5}>
            {name}
          </text>
        </Selectable>
      ))}
    </>
  );
}

/**
 * Returns the SVG path of the heartbeat lines. They run down through the session rings of the brokers and consumers to
 * the controller and the coordinator, with a gap at each ring and group name.
 */
function heartbeatLines({ rows, groups, ringX }: ClusterLayout, controller: Point): string {
  const through = (x: number, stops: { y: number; clear: number }[], footerX = x) =>
    stops.map(({ y, clear }, index) => {
      const next = stops[index + 1];
      return `M${x} ${y + clear}${next ? `V${next.y - next.clear}` : `V${controller.y - 18}H${footerX}v11`}`;
    });
  const ring = ({ y }: { y: number }) => ({ y, clear: 6 });
  const ofGroups = groups.flatMap(({ y, members }) => [{ y: y + 14, clear: 12 }, ...members.map(ring)]).slice(1);
  return [...through(ringX ?? 0, rows.map(ring), controller.x), ...through((groups[0]?.x ?? 0) + 12, ofGroups)].join(
    "",
  );
}
