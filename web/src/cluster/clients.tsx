import type { ActiveFault, Group, Member, Part } from "../contract";
import { Selectable } from "../marks/drawing";
import { fit, textWidth } from "../marks/measure";
import { Ring, sessionLeft, DisconnectMark } from "../marks/shapes";
import { count, duration, list, number, SECOND } from "../text/format";
import { faultCaption } from "../text/names";
import { withHighlight, type Layer } from "./layer";
import { columnOf, readPath, writePath, type GroupLayout, type ProducerLayout } from "./layout";
import { lagCaption, memberCaption, memberId, producerCaption } from "./entities";

/**
 * At this rate (records per second) and above, there are too many records to animate them all. The drawing then shows a
 * thicker line and the rate.
 */
const BUSY_RATE = 20;

const cuts = (faults: ActiveFault[]) => faults.filter(({ fault }) => fault === "cut" || fault === "deaf");

export function ConnectionLines({ layout, state }: Layer) {
  const alive = (id?: number | null) =>
    state.brokers.find((broker) => broker.id === id && broker.is_running)?.id ?? null;
  const once = (paths: (string | undefined)[]) => [...new Set(paths)].join("");
  const reads = layout.groups.flatMap(({ group }) =>
    group.offsets.map(({ id, owner, from }) =>
      readPath(layout, alive(from) ?? alive(columnOf(layout, `${group.topic}/${id}`)?.partition.leader), group, owner),
    ),
  );
  return (
    <>
      {layout.producers.map(({ producer, width, y }) => {
        // Draw the line to the broker that a pending batch was sent to, even if the leader has changed since.
        const pendingBroker = (part: Part) => producer.batches.find((batch) => batch.part === part)?.to;
        const writes = layout.columns
          .filter(({ topic }) => topic.id === producer.topic)
          .map(({ part, partition }) => writePath(layout, producer.id, pendingBroker(part) ?? alive(partition.leader)));
        return (
          <>
            <path
              class="thread"
              d={once(writes)}
              stroke-width={producer.rate >= 4 * BUSY_RATE ? 4 : producer.rate >= BUSY_RATE ? 2 : 1}
            />
            {cuts(producer.faults).length > 0 && <DisconnectMark x={width + 4} y={y} />}
          </>
        );
      })}
      <path class="thread" d={once(reads)} />
      {layout.groups
        .flatMap(({ members }) => members)
        .map(({ member, x, y }) => cuts(member.faults).length > 0 && <DisconnectMark x={x - 16} y={y} />)}
      {layout.rows.map(
        ({ broker, box, y }) =>
          cuts(broker.faults).some(({ from }) => ["all", "clients"].includes(from ?? "all")) && (
            <>
              <DisconnectMark x={box.x - 6} y={y} />
              <DisconnectMark x={box.x + box.width + 6} y={y} />
            </>
          ),
      )}
    </>
  );
}

export function Producers(layer: Layer) {
  return (
    <>
      {layer.layout.producers.map((place) => {
        const { producer, x, y, width } = place;
        const [id, caption, notable] = [`prod:${producer.id}`, producerCaption(producer), producerStatus(place, layer)];
        const note = { appearance: "", alternatives: [caption, caption.split(",")[0] ?? ""] };
        const lines = !notable ? [note] : layer.layout.isStacked ? [notable] : [note, notable];
        return (
          <Selectable
            key={id}
            id={id}
            label={`Producer ${producer.id}, ${caption}`}
            box={{ x: x - 8, y: y - 20, width: width + 8, height: 27 + lines.length * 18 }}
          >
            <text class={withHighlight("name", layer.highlight === id)} x={x} y={y - 1}>
              {fit(producer.id, width, "name")}
            </text>
            {lines.map(({ appearance, alternatives }, index) => (
              <text class={appearance} x={x} y={y + 17 + index * 18}>
                {fit(alternatives, width)}
              </text>
            ))}
          </Selectable>
        );
      })}
    </>
  );
}

/** Returns the status line shown under a producer. */
function producerStatus(
  { producer }: ProducerLayout,
  { journey, latestEvent, t_us }: Layer,
): { appearance: string; alternatives: string[] } | null {
  const waiting = (appearance: string, since_us: number) => ({
    appearance,
    alternatives: [`waiting for ${duration(t_us - since_us)}`, "waiting"],
  });
  const fault = faultCaption(producer.faults);
  if (fault) return { appearance: "bad", alternatives: [fault] };
  if (journey?.sent?.d.prod === producer.id && !journey.failed && !journey.isAwaitingRetry) {
    if (!journey.acked) return waiting("now", journey.sent.t_us);
    const took = duration(journey.acked.t_us - journey.sent.t_us);
    return {
      appearance: latestEvent?.kind === "producer.acked" ? "now after-response" : "now",
      alternatives:
        journey.acked.d.base_offset === null ? ["asks no answer"] : [`“written” after ${took}`, `“written”, ${took}`],
    };
  }
  if (producer.error)
    return { appearance: "bad", alternatives: [producer.error.toLowerCase().replaceAll("_", " "), "gets errors"] };
  const oldest = producer.batches[0];
  if (oldest && t_us - oldest.opened_us > SECOND) return waiting("", oldest.opened_us);
  return producer.rate >= BUSY_RATE ? { appearance: "", alternatives: [`${number(producer.rate)} a second`] } : null;
}

export function Groups(layer: Layer) {
  const Shape = layer.layout.isStacked ? GroupBelow : GroupBeside;
  return (
    <>
      {layer.layout.groups.map((place) => (
        <Shape key={`${place.group.id}/${place.group.topic}`} {...layer} place={place} />
      ))}
    </>
  );
}

const groupLabel = (group: Group) => `Group ${group.id}, ${lagCaption(group)}`;
const isBroken = (member: Member) => member.faults.length > 0 || member.state === "dead";
const isMemberHighlighted = ({ highlight, journey }: Layer, id: string) =>
  highlight === id || (journey?.reads.some(({ d }) => `cons:${d.group}/${d.member}` === id) ?? false);

function memberLabel(group: Group, member: Member): string {
  const isReading = member.state === "active" && !isBroken(member);
  return `${group.id} ${member.id}${isReading ? ` reads ${list(member.assigned.map((id) => `P${id}`))}` : `, ${memberCaption(member)}`}`;
}

function GroupBeside({ place: { group, members, x, y, width }, ...layer }: Layer & { place: GroupLayout }) {
  const name = fit(group.id, width - 50, "name");
  return (
    <>
      <Selectable id={`group:${group.id}`} label={groupLabel(group)} box={{ x, y, width: width + 6, height: 28 }}>
        <text class={withHighlight("name", layer.highlight === `group:${group.id}`)} x={x + 6} y={y + 19}>
          {name}
        </text>
        <text class="end" x={x + width} y={y + 19}>
          {fit(
            [lagCaption(group), `lag ${number(group.lag)}`, number(group.lag)],
            width - textWidth(name, "name") - 12,
          )}
        </text>
      </Selectable>
      {members.length === 0 && (
        <text x={x + 26} y={y + 54}>
          no consumers
        </text>
      )}
      {members.map(({ member, height, ...ring }) => {
        const [id, name, caption] = [
          memberId(group, member),
          fit(member.id, width / 2 - 4, "label"),
          memberCaption(member),
        ];
        const indent = 26 + Math.max(28, textWidth(name, "label") + 6);
        const isOut = member.state === "out" || (member.state === "dead" && member.assigned.length === 0);
        const short = faultCaption(member.faults) ?? count(member.assigned.length, "partition");
        return (
          <Selectable
            key={id}
            id={id}
            label={memberLabel(group, member)}
            box={{ x, y: ring.y - height / 2, width: width + 6, height }}
          >
            <Ring {...ring} left={isOut ? 0 : sessionLeft(layer.t_us, member.last_heartbeat_us, group.session_us)} />
            <text class={isMemberHighlighted(layer, id) ? "label strong now" : "label"} x={x + 26} y={ring.y + 5}>
              {name}
            </text>
            <text class={isBroken(member) ? "bad" : ""} x={x + indent} y={ring.y + 5}>
              {fit([caption, short], width - indent)}
            </text>
          </Selectable>
        );
      })}
    </>
  );
}

function GroupBelow({ place: { group, y, width, height }, ...layer }: Layer & { place: GroupLayout }) {
  const { layout } = layer;
  const others = group.members.filter((member) => isBroken(member) || member.assigned.length === 0);
  const rest = others.map((member) => `${member.id} ${memberCaption({ ...member, assigned: [] })}`).join(", ");
  return (
    <>
      <Selectable
        id={`group:${group.id}`}
        label={groupLabel(group)}
        box={{ x: 4, y, width: layout.headWidth - 8, height }}
      >
        <text class={withHighlight("label strong", layer.highlight === `group:${group.id}`)} x={12} y={y + 19}>
          {fit(group.id, layout.headWidth - 16, "strong")}
        </text>
        <text x={12} y={y + 35}>
          {fit([lagCaption(group), number(group.lag)], layout.headWidth - 16)}
        </text>
      </Selectable>
      {group.offsets.map(({ id: partition, owner }, index) => {
        const [x, member] = [
          columnOf(layout, `${group.topic}/${partition}`)?.x,
          group.members.find(({ id }) => id === owner),
        ];
        if (x === undefined) return null;
        if (!member)
          return (
            <text x={x} y={y + 19}>
              {fit(["no reader", "none"], layout.columnWidth - 6)}
            </text>
          );
        const [id, name] = [memberId(group, member), fit(member.id, layout.columnWidth - 12, "label")];
        return (
          <Selectable
            key={partition}
            id={id}
            label={memberLabel(group, member)}
            box={{ x: x - 4, y, width: layout.columnWidth, height }}
          >
            <text
              class={isBroken(member) ? "label bad" : isMemberHighlighted(layer, id) ? "label strong now" : "label"}
              x={x}
              y={y + 19}
            >
              {name}
            </text>
            {group.offsets[index + 1]?.owner === owner && (
              <path
                class="pulse"
                d={`M${x + textWidth(name, "label") + 6} ${y + 14.5}H${x + layout.columnWidth - 6}`}
              />
            )}
          </Selectable>
        );
      })}
      {rest && (
        <text class={others.some(isBroken) ? "bad" : ""} x={layout.headWidth} y={y + 35}>
          {fit([rest, `${count(others.length, "consumer")} not reading`], width - layout.headWidth)}
        </text>
      )}
    </>
  );
}
