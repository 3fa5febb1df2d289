// The Schema Registry in the wide layout. Its lines run along the edges of the drawing to the clients that use it.

import type { Id, Registry } from "../contract";
import { Selectable } from "../marks/drawing";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { RegistryMark } from "../marks/shapes";
import { GROUP_TITLE_HEIGHT } from "./client-layout";
import { isOnline } from "./connections";
import { hostCaption, memberId, registryCaption, registryProblem } from "./entities";
import { withHighlight, type Layer } from "./layer";
import type { ClusterLayout } from "./layout";

const NAME = "Schema Registry";
const RADIUS = 8;

function labelOf({ matrix }: ClusterLayout, registry: Registry, { x }: Point) {
  const captionX = x + 13 + textWidth(NAME, "strong") + 8;
  const short = registryCaption(registry);
  const long = registryProblem(registry) ?? `${short}, in _schemas ${hostCaption(registry.leader)}`;
  const caption = fit([long, short], matrix.x + matrix.width - captionX);
  return { caption, captionX, right: captionX + textWidth(caption) + 8 };
}

/** Returns the SVG path from a producer or consumer to the registry, if the client uses it and both are online. */
export function registryPath({ layout, state: { registry } }: Layer, at: Point | undefined, client: Id) {
  if (!at || !registry?.is_running || !isOnline(registry.faults)) return undefined;
  const path = (from: Point, edge: number, end: number) => {
    const bend = Math.sign(from.x - edge) * RADIUS;
    const down = `M${from.x} ${from.y}H${edge + bend}q${-bend} 0 ${-bend} ${RADIUS}V${at.y - RADIUS}`;
    return `${down}q0 ${RADIUS} ${bend} ${RADIUS}H${end}`;
  };
  const left = layout.producers.find(({ producer }) => `prod:${producer.id}` === client && producer.schema);
  if (left) return isOnline(left.producer.faults) ? path({ x: left.x - 4, y: left.y }, 0.5, at.x - 10) : undefined;
  const right = layout.groups.find(
    ({ group }) => group.schema && group.members.some((member) => memberId(group, member) === client),
  );
  if (!right) return undefined;
  const from = { x: right.x + right.width + 4, y: right.y + GROUP_TITLE_HEIGHT / 2 + 1 };
  return path(from, layout.width - 0.5, labelOf(layout, registry, at).right);
}

export function SchemaRegistry({ at, ...layer }: Layer & { at: Point }) {
  const { layout, state, highlight } = layer;
  if (!state.registry) return null;
  const clients = [
    ...state.producers.map(({ id }) => `prod:${id}`),
    ...state.groups.flatMap((group) => group.members.map((member) => memberId(group, member))),
  ];
  const { caption, captionX, right } = labelOf(layout, state.registry, at);
  const [isBroken, isHighlighted] = [registryProblem(state.registry) !== null, highlight === "registry"];
  return (
    <g data-word={NAME}>
      <path class="thread" d={clients.map((client) => registryPath(layer, at, client)).join("")} />
      <Selectable
        id="registry"
        label={`${NAME}, ${caption}`}
        box={{ x: at.x - 12, y: at.y - 12, width: right - at.x + 12, height: 24 }}
      >
        <RegistryMark
          {...at}
          appearance={isBroken ? "ring-empty" : isHighlighted ? "highlight-fill" : "control-role"}
        />
        <text class={withHighlight("label strong", isHighlighted)} x={at.x + 13} y={at.y + 4.5}>
          {NAME}
        </text>
        <text class={isBroken ? "bad" : ""} x={captionX} y={at.y + 4.5}>
          {caption}
        </text>
      </Selectable>
    </g>
  );
}
