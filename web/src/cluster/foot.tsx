// Below the brokers: those who listen and decide, and the parts that are not built yet.

import type { Id, State } from "../contract";
import { Pick } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { Decision, Diamond } from "../marks/shapes";
import { count } from "../words/format";
import { faultCaption, nameOf } from "../words/names";
import { inked, type Layer } from "./layer";
import { rowOf, type Omission, type Plan } from "./plan";
import { controllerCaption, lookUp, memberId, UNBUILT } from "./things";

interface Decider {
  id: Id;
  name: string;
  caption: string;
  isBroken: boolean;
}
interface FootPlan {
  deciders: (Decider & Point)[];
  unbuilt: (Point & { name: string })[];
  bottom: number;
}

const DECIDER_WIDTH = 140;
/** What a decider needs more in the wide drawing, whose names are larger. */
const WIDE_EXTRA = 10;

export function planFoot(plan: Plan, state: State, hide: Omission[], room: number): FootPlan {
  const all = hide.includes("deciders") ? [] : [...controllers(state), ...coordinator(plan)];
  const names = hide.includes("unbuilt") ? [] : [...UNBUILT.keys()];
  const { matrix, isStacked, ringX } = plan;
  const top = plan.bottom + (isStacked ? 26 : Math.max(32, plan.rowGap + 9));
  const left = ringX ?? 8;
  const across = Math.max(2, Math.floor(((isStacked ? room : matrix.width) - 16) / (DECIDER_WIDTH + (isStacked ? 0 : WIDE_EXTRA))));
  const apart = Math.min(DECIDER_WIDTH + 24, (isStacked ? room : matrix.width) / across);
  const deciders = all.map((decider, index) => {
    const column = !isStacked && decider.id.startsWith("coordinator:") && plan.groups[0];
    return {
      ...decider,
      ...(column ? { x: column.x + 12, y: top } : { x: left + (index % across) * apart, y: top + Math.floor(index / across) * 48 }),
    };
  });
  const below = Math.max(plan.bottom + 4, ...deciders.map(({ y }) => y + 30));
  const hasRoomBeside = matrix.x > 0 && state.controller.voters.length <= 1;
  const perLine = room < 520 ? 2 : 4;
  const unbuilt = names.map((name, index) => {
    if (!hasRoomBeside)
      return {
        name,
        x: (isStacked ? left + 14 : 0) + (index % perLine) * Math.min(apart, room / perLine),
        y: below + 20 + Math.floor(index / perLine) * 32,
      };
    return index < 2 ? { name, x: 0, y: top + index * 24 } : { name, x: matrix.x + matrix.width * (index === 2 ? 0.48 : 0.78), y: top };
  });
  return { deciders, unbuilt, bottom: Math.max(below, ...unbuilt.map(({ y }) => y + 12)) };
}

function controllers(state: State): Decider[] {
  const { active, voters } = state.controller;
  if (voters.length <= 1 || state.src === "live") {
    const fault = faultCaption(voters[0]?.faults ?? []);
    return [
      { id: "ctrl:active", name: "Controller", caption: fault ?? controllerCaption(state), isBroken: fault !== null || active === null },
    ];
  }
  return voters.map(({ id, faults }) => ({
    id: `ctrl:${id}`,
    name: nameOf(`ctrl:${id}`),
    caption: faultCaption(faults) ?? (id === active ? controllerCaption(state) : "stands by"),
    isBroken: faults.length > 0,
  }));
}

/** One diamond stands for the coordinators of all groups. Its panel says which broker has that role for which group. */
function coordinator({ groups, rows }: Plan): Decider[] {
  const gone = rows.find(({ broker }) => !broker.is_running && groups.some(({ group }) => group.coordinator === broker.id));
  const trouble = gone ? `was on Broker ${gone.broker.id}` : groups.every(({ group }) => group.coordinator === null) && "on no broker";
  const heard = new Set(
    groups.flatMap(({ group }) =>
      group.members.filter(({ state }) => state !== "dead" && state !== "out").map((member) => memberId(group, member)),
    ),
  );
  return groups.slice(0, 1).map(({ group }) => ({
    id: `coordinator:${group.id}`,
    name: "Coordinator",
    caption: trouble || `hears ${count(heard.size, "consumer")}`,
    isBroken: Boolean(trouble),
  }));
}

export function Foot({ plan, state, ink, foot: { deciders, unbuilt } }: Layer & { foot: FootPlan }) {
  const subject = lookUp(state, ink ?? "");
  const isElected = subject.log && subject.log.partition.epoch > 0 && subject.log.partition.leader === subject.broker?.id;
  const elected = isElected ? rowOf(plan, subject.broker?.id) : undefined;
  const active = deciders.find(({ id }) => id === `ctrl:${state.controller.active}`) ?? deciders[0];
  const width = DECIDER_WIDTH + 6 + (plan.isStacked ? 0 : WIDE_EXTRA);
  return (
    <>
      {active && !plan.isStacked && <path class="pulse" d={pulses(plan, active)} />}
      {active?.x === plan.ringX && elected && !plan.isStacked && <Decision from={active} to={{ x: active.x, y: elected.y }} />}
      {deciders.map(({ id, name, caption, isBroken, x, y }) => {
        const own = lookUp(state, id);
        const isInk = own.kind === subject.kind && own.voter === subject.voter;
        return (
          <Pick key={id} id={id} label={`${name}, ${caption}`} box={{ x: x - 12, y: y - 15, width, height: 46 }}>
            <Diamond x={x} y={y} look={isBroken ? "ring-empty" : isInk ? "told-fill" : "decider"} />
            <text class={inked(plan.isStacked ? "label strong" : "name", isInk)} x={x + 14} y={y + 5}>
              {name}
            </text>
            <text class={isBroken ? "bad" : ""} x={x + 14} y={y + 23}>
              {fit([caption, caption.replace(/ \w+$/, "")], DECIDER_WIDTH - 20)}
            </text>
          </Pick>
        );
      })}
      {unbuilt.map(({ name, x, y }) => (
        <Pick
          key={name}
          id={`unbuilt:${name}`}
          label={`${name}, not built yet`}
          box={{ x: x - 8, y: y - 11, width: textWidth(name) + 16, height: 24 }}
        >
          <text x={x} y={y + 5}>
            {name}
          </text>
        </Pick>
      ))}
    </>
  );
}

/** The thin lines from ring to ring, down to the diamonds. They leave out rings and names. */
function pulses({ rows, groups, ringX }: Plan, controller: Point): string {
  const through = (x: number, stops: { y: number; clear: number }[], footX = x) =>
    stops.map(({ y, clear }, index) => {
      const next = stops[index + 1];
      return `M${x} ${y + clear}${next ? `V${next.y - next.clear}` : `V${controller.y - 18}H${footX}v11`}`;
    });
  const ring = ({ y }: { y: number }) => ({ y, clear: 6 });
  const ofGroups = groups.flatMap(({ y, members }) => [{ y: y + 14, clear: 12 }, ...members.map(ring)]).slice(1);
  return [...through(ringX ?? 0, rows.map(ring), controller.x), ...through((groups[0]?.x ?? 0) + 12, ofGroups)].join("");
}
