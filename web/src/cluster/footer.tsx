// The area below the brokers: the controllers, the coordinators and the Schema Registry.

import type { Group, Id, State } from "../contract";
import { Selectable } from "../marks/drawing";
import { curve, type Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { DecisionArrow, Diamond, RegistryMark } from "../marks/shapes";
import { lastOf } from "../simulation/view";
import { list, number } from "../text/format";
import type { GlossaryTerm } from "../text/glossary";
import { faultCaption, nameOf, partName } from "../text/names";
import { GROUP_TITLE_HEIGHT, LINE_HEIGHT } from "./client-layout";
import { consumerPort } from "./connections";
import {
  controllerCaption,
  groupNotes,
  hostCaption,
  lookUp,
  NO_GROUP,
  registryCaption,
  registryProblem,
  TRANSACTION_STATES,
  transactionCaption,
} from "./entities";
import { RING_INSET } from "./groups";
import { withHighlight, type Layer } from "./layer";
import { rowOf, type ClusterLayout } from "./layout";

interface Role {
  id: Id;
  word: GlossaryTerm;
  name: string;
  /** Alternative captions for each line, longest first. */
  captions: string[][];
  isBroken: boolean;
  isHighlighted: boolean;
}
type PlacedRole = Role & Point & { width: number };

export interface FooterLayout {
  roles: PlacedRole[];
  /** The start of the Schema Registry's own line. The stacked layout lists the registry among `roles` instead. */
  registry?: Point;
  bottom: number;
}

const ROLE_WIDTH = { controller: 170, transaction: 200 };
const ROW_HEIGHT = 58;
const OFFSETS_TOPIC = "__consumer_offsets";

export function layoutFooter(layer: Layer, isHidden: boolean): FooterLayout {
  const { layout, state } = layer;
  const { matrix, groups, width } = layout;
  const clientsBottom = Math.max(
    layout.bottom + 2,
    ...layout.producers.map(({ y, lines }) => y + 10 + lines * LINE_HEIGHT),
  );
  if (isHidden) return { roles: [], bottom: clientsBottom };
  const top = layout.bottom + 22;
  const grid = (some: Role[], x: number, across: number, apart: number) =>
    some.map((role, index) => ({
      ...role,
      x: x + (index % across) * apart,
      y: top + Math.floor(index / across) * ROW_HEIGHT,
      width: apart - 8,
    }));
  const bottomOf = (roles: PlacedRole[]) =>
    Math.max(clientsBottom, ...roles.map(({ y, captions }) => y + 8 + captions.length * LINE_HEIGHT));
  if (layout.isStacked) {
    const across = Math.max(2, Math.floor(width / 178));
    const all = [groupCoordinator, controllers, transactionCoordinator, schemaRegistry].flatMap((of) => of(layer));
    const roles = grid(all, 6, across, Math.floor(width / across));
    return { roles, bottom: bottomOf(roles) };
  }
  const quorum = controllers(layer);
  const voters = grid(quorum, layout.ringX ?? 0, 3, Math.min(ROLE_WIDTH.controller, matrix.width / quorum.length));
  const transactionX = matrix.x + matrix.width - ROLE_WIDTH.transaction + 6;
  const isRowFull = voters.some(({ x, width }) => x + width > transactionX);
  const roles = [
    ...voters,
    ...transactionCoordinator(layer).map((role) => ({
      ...role,
      x: transactionX,
      y: top + (isRowFull ? 42 : 0),
      width: ROLE_WIDTH.transaction,
    })),
    ...grid(groupCoordinator(layer), (groups[0]?.x ?? 0) + RING_INSET, 1, (groups[0]?.width ?? 0) + 8),
  ];
  if (!state.registry) return { roles, bottom: bottomOf(roles) };
  const registry = { x: layout.ringX ?? 0, y: Math.max(...roles.map(({ y }) => y + 46), clientsBottom + 8) + 0.5 };
  return { roles, registry, bottom: registry.y + 9.5 };
}

function controllers({ state, highlight }: Layer): Role[] {
  const { active, voters, epoch } = state.controller;
  const subject = lookUp(state, highlight ?? "").voter;
  if (voters.length <= 1 || state.src === "live") {
    const fault = faultCaption(voters[0]?.faults ?? []);
    return [
      {
        id: "ctrl:active",
        word: "Controller",
        name: "KRaft controller",
        captions: [[fault ?? controllerCaption(state)]],
        isBroken: fault !== null || active === null,
        isHighlighted: subject !== undefined,
      },
    ];
  }
  const roleOf = (id: number) =>
    id === active ? [`KRaft, active, epoch ${epoch}`, "KRaft, active"] : ["KRaft, standby"];
  return voters.map(({ id, faults }) => ({
    id: `ctrl:${id}`,
    word: "Controller",
    name: nameOf(`ctrl:${id}`),
    captions: [faults.length > 0 ? [faultCaption(faults) ?? ""] : roleOf(id)],
    isBroken: faults.length > 0,
    isHighlighted: subject?.id === id,
  }));
}

/** Returns the tracked record's commit, unless another consumer has polled the record since. */
export function trackedCommit({ tracked }: Layer) {
  const last = lastOf(tracked, "consumer.polled", "commit.requested", "commit.stored");
  if (!last || last.kind === "consumer.polled") return undefined;
  const request = lastOf(
    tracked.filter(({ d }) => "group" in d && d.group === last.d.group),
    "commit.requested",
  );
  return request && { ...request.d, isStored: last.kind === "commit.stored" };
}

const isDown = ({ brokers }: State, broker: number | null) => !brokers.find(({ id }) => id === broker)?.is_running;

/**
 * Returns a single entry for all group coordinators. If the narration is about one group, the entry shows only that
 * group's coordinator. Selecting the entry lists all coordinators in the side panel.
 */
function groupCoordinator(layer: Layer): Role[] {
  const { layout, state, highlight } = layer;
  const commit = trackedCommit(layer);
  const all = layout.groups.map(({ group }) => group).filter(({ state }) => state !== NO_GROUP);
  const subject = all.find(({ id }) => id === commit?.group || highlight === `coordinator:${id}`);
  const failed = (subject ? [subject] : all).find(({ coordinator }) => isDown(state, coordinator));
  const group = subject ?? failed ?? all[0];
  if (!group) return [];
  const stored = commit?.isStored && [`${partName(commit.part)}: offset ${number(commit.offset)} stored`];
  return [
    {
      id: `coordinator:${group.id}`,
      word: "Group coordinator",
      name: "Group coordinator",
      captions: [
        failed ? [downCaption(failed.coordinator)] : hostCaptions(subject ? [subject] : all),
        stored || [OFFSETS_TOPIC],
      ],
      isBroken: failed !== undefined,
      isHighlighted: subject !== undefined,
    },
  ];
}

const downCaption = (broker: number | null) => (broker === null ? "unavailable" : `Broker ${broker} is down`);

function hostCaptions(groups: Group[]): string[] {
  const hosts = [...new Set(groups.map(({ coordinator }) => coordinator ?? 0))].sort((a, b) => a - b);
  if (hosts.length === 1) return [hostCaption(hosts[0] ?? null)];
  return [`on Brokers ${list(hosts.map(String))}`, `on ${hosts.length} brokers`];
}

/** Returns one entry, for the highlighted transactional id or else for the first one that is in use. */
function transactionCoordinator({ state, highlight, layout }: Layer): Role[] {
  const all = layout.groups.length > 0 ? state.transactions : [];
  const subject = all.find(({ id }) => highlight === `txn:${id}`);
  const txn = subject ?? all.find(({ owner }) => lookUp(state, owner).member) ?? all[0];
  if (!txn) return [];
  const isBroken = isDown(state, txn.coordinator);
  const lines = layout.isStacked
    ? [[hostCaption(txn.coordinator)], [TRANSACTION_STATES[txn.state]]]
    : [[transactionCaption(txn), TRANSACTION_STATES[txn.state]]];
  return [
    {
      id: `txn:${txn.id}`,
      word: "Transaction coordinator",
      name: "Transaction coordinator",
      captions: isBroken ? [[downCaption(txn.coordinator)]] : lines,
      isBroken,
      isHighlighted: subject !== undefined,
    },
  ];
}

function schemaRegistry({ state: { registry }, highlight }: Layer): Role[] {
  if (!registry) return [];
  return [
    {
      id: "registry",
      word: "Schema Registry",
      name: "Schema Registry",
      captions: [[registryCaption(registry)]],
      isBroken: registryProblem(registry) !== null,
      isHighlighted: highlight === "registry",
    },
  ];
}

export function Footer({ layout, state, highlight, footer: { roles } }: Layer & { footer: FooterLayout }) {
  const subject = lookUp(state, highlight ?? "");
  const isElected =
    subject.log && subject.log.partition.epoch > 0 && subject.log.partition.leader === subject.broker?.id;
  const elected = isElected ? rowOf(layout, subject.broker?.id) : undefined;
  const active = roles.find(({ id }) => id === `ctrl:${state.controller.active}`) ?? roles[0];
  return (
    <>
      {active && !layout.isStacked && (
        <>
          <path
            class="pulse"
            data-word="Heartbeat"
            d={heartbeatLines(layout, active, state.controller.active !== null)}
          />
          {roles.map((role) => (
            <path class="thread" d={transactionPath(layout, state, role)} />
          ))}
          {active.x === layout.ringX && elected && <DecisionArrow from={active} to={{ x: active.x, y: elected.y }} />}
        </>
      )}
      {roles.map((role) => (
        <RoleLabel key={role.id} {...role} />
      ))}
    </>
  );
}

function RoleLabel({ id, word, name, captions, isBroken, isHighlighted, x, y, width }: PlacedRole) {
  const Mark = id === "registry" ? RegistryMark : Diamond;
  return (
    <Selectable
      id={id}
      label={[name, ...captions.map(([longest]) => longest)].join(", ")}
      box={{ x: x - 12, y: y - 13, width: width + 6, height: 24 + captions.length * LINE_HEIGHT }}
    >
      <g data-word={word}>
        <Mark x={x} y={y} appearance={isBroken ? "ring-empty" : isHighlighted ? "highlight-fill" : "control-role"} />
        <text class={withHighlight("label strong", isHighlighted)} x={x + 13} y={y + 4.5}>
          {fit([name, name.replace("Transaction", "Txn")], width - 12, "strong")}
        </text>
        {captions.map((alternatives, index) => (
          <text
            class={isBroken && index === 0 ? "bad" : ""}
            data-word={alternatives[0] === OFFSETS_TOPIC ? OFFSETS_TOPIC : undefined}
            x={x + 13}
            y={y + 4.5 + (index + 1) * LINE_HEIGHT}
          >
            {fit(alternatives, width - 12)}
          </text>
        ))}
      </g>
    </Selectable>
  );
}

/** Returns the SVG path from the transaction coordinator to the consumer that uses the transactional id. */
function transactionPath(layout: ClusterLayout, state: State, { id, name, x, y, isBroken }: PlacedRole) {
  const port = consumerPort(layout, lookUp(state, id).transaction?.owner ?? "");
  if (!port || isBroken) return undefined;
  const bend = { x: port.x - 36, y };
  return `M${x + textWidth(name, "strong") + 17} ${y}H${bend.x}${curve(bend, port)}`;
}

/** Returns the SVG path from a consumer to the group coordinator. It passes to the left of the labels. */
export function commitPath(layout: ClusterLayout, { roles }: FooterLayout, group: string, member: string) {
  const to = roles.find(({ id, isBroken }) => id.startsWith("coordinator:") && !isBroken);
  const row = layout.groups.find((place) => place.group.id === group);
  const from = layout.isStacked ? row && { x: -2, y: row.y + 14 } : consumerPort(layout, `cons:${group}/${member}`);
  if (!from || !to) return undefined;
  const margin = from.x - (layout.isStacked ? 11 : 16);
  return `M${from.x} ${from.y}Q${margin} ${from.y} ${margin} ${from.y + 12}V${to.y - 12}Q${margin} ${to.y} ${to.x - 9} ${to.y}`;
}

/**
 * Returns the SVG path of the heartbeat lines. They run down through the session rings of the brokers and consumers to
 * the controller and the coordinator, with a gap at each ring and group title.
 */
function heartbeatLines({ rows, groups, ringX }: ClusterLayout, controller: Point, isActive: boolean): string {
  const through = (x: number, stops: { top: number; bottom: number }[], footerX = x) =>
    stops.map(({ bottom }, index) => {
      const next = stops[index + 1];
      return `M${x} ${bottom}${next ? `V${Math.max(bottom, next.top)}` : `V${controller.y - 15}H${footerX}v8`}`;
    });
  const ring = ({ y }: { y: number }) => ({ top: y - 6, bottom: y + 6 });
  const ofGroups = groups
    .filter(({ group }) => group.state !== NO_GROUP)
    .flatMap(({ group, x, y, members }) => [
      { top: y + 2, bottom: y + GROUP_TITLE_HEIGHT + groupNotes(group).length * LINE_HEIGHT },
      ...members.filter((member) => member.x === x).map(ring),
    ]);
  return [
    ...(isActive ? through(ringX ?? 0, rows.map(ring), controller.x) : []),
    ...through((groups[0]?.x ?? 0) + RING_INSET, ofGroups.slice(1)),
  ].join("");
}
