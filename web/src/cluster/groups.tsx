import type { Group, Member } from "../contract";
import { useCommands } from "../controls/commands";
import { Controls } from "../marks/controls";
import { Selectable } from "../marks/drawing";
import { fit, fitDistinctName, textWidth } from "../marks/measure";
import { Ring, sessionLeft } from "../marks/shapes";
import { count, list, number } from "../text/format";
import { GROUP_TITLE_HEIGHT, HEADING_HEIGHT, LINE_HEIGHT, type GroupLayout, type MemberLayout } from "./client-layout";
import { MEMBER_BUTTONS_WIDTH, MemberButtons } from "./controls";
import { GROUP_ROLES, groupNotes, lagCaption, memberCaption, memberId, memberStatus, NO_GROUP } from "./entities";
import { AreaHeading } from "./headings";
import { withHighlight, type Layer } from "./layer";
import { columnOf } from "./layout";
import { fitMemberName, memberName } from "./member-names";

/** The distance from a group's left edge to the center of its session rings. */
export const RING_INSET = 8;
/** The smallest consumer lag that is worth showing. A lag of one record is normal between a poll and its commit. */
const NOTABLE_MEMBER_LAG = 2;

export function Groups(layer: Layer) {
  const { groups, isStacked, width } = layer.layout;
  const Shape = isStacked ? GroupBelow : GroupBeside;
  if (!groups[0]) return null;
  const { x, y } = groups[0];
  return (
    <>
      <AreaHeading
        kind="consumer"
        x={x}
        y={isStacked ? y - HEADING_HEIGHT : 0}
        width={width - x}
        names={["Consumer groups"]}
      />
      {groups.map((place) => (
        <Shape key={`${place.group.id}/${place.group.topic}`} {...layer} place={place} />
      ))}
    </>
  );
}

const groupLabel = (group: Group) =>
  group.state === NO_GROUP
    ? `Consumers of ${group.topic} without a group`
    : `${group.role ? GROUP_ROLES[group.role] : "Group"} ${group.id}, ${lagCaption(group)}`;
const lagCaptions = ({ layout }: Layer, group: Group) =>
  layout.hide.includes("lag") ? "" : [lagCaption(group), number(group.lag)];
const groupIds = ({ layout }: Layer) => layout.groups.map(({ group }) => group.id);
const isBroken = ({ faults, state, error }: Member) => faults.length > 0 || state === "dead" || Boolean(error);

function memberAppearance({ highlight, journey }: Layer, group: Group, member: Member): string {
  const isReader = journey?.reads.some(({ d }) => d.group === group.id && d.member === member.id);
  if (isReader || highlight === memberId(group, member)) return "label strong now";
  return isBroken(member) ? "label bad" : "label";
}

function memberLabel(group: Group, member: Member): string {
  if (group.state === NO_GROUP) return `${member.id} reads ${group.topic} without a group`;
  const isReading = member.state === "active" && !isBroken(member);
  return `${group.id} ${memberName(member)}${isReading ? ` reads ${list(member.assigned.map((id) => `P${id}`))}` : `, ${memberCaption(member)}`}`;
}

/** Returns a consumer's captions, longest first. */
function memberCaptions({ offsets, members, config, output, external }: Group, member: Member): string[] {
  const [caption, status] = [memberCaption(member), memberStatus(member)];
  if (status) return [caption, status, ""];
  const lagOf = ({ id }: Member) => offsets.reduce((sum, { owner, lag }) => sum + (owner === id ? (lag ?? 0) : 0), 0);
  // Show the lag of all consumers or of none, so that the values add up to the group's lag.
  const showsLag = members.length > 1 && members.some((each) => lagOf(each) >= NOTABLE_MEMBER_LAG);
  const destination = output ?? external;
  const details = [
    caption,
    destination && ` → ${destination}`,
    config["client.rack"] && `, in rack ${config["client.rack"]}`,
    showsLag && lagOf(member) > 0 && `, lag ${number(lagOf(member))}`,
  ];
  return [details.filter(Boolean).join(""), caption, count(member.assigned.length, "partition"), ""];
}

/** Returns the width of a group's + and − buttons, or 0 if it has none. */
const useButtonsWidth = ({ role }: Group) => (useCommands("members") && !role ? MEMBER_BUTTONS_WIDTH : 0);

function Notes({ group, x, y, width }: { group: Group; x: number; y: number; width: number }) {
  return (
    <>
      {groupNotes(group).map(({ text, isProblem, word }, index) => (
        <text class={isProblem ? "bad" : ""} data-word={word} x={x} y={y + index * LINE_HEIGHT}>
          {fit(text, width)}
        </text>
      ))}
    </>
  );
}

function GroupBeside({ place: { group, members, x, y, width, height }, ...layer }: Layer & { place: GroupLayout }) {
  const buttonsWidth = useButtonsWidth(group);
  const name = fitDistinctName(group.id, groupIds(layer), width - Math.max(50, buttonsWidth + 24), "name");
  const titleHeight = GROUP_TITLE_HEIGHT + groupNotes(group).length * LINE_HEIGHT;
  return (
    <>
      <Selectable
        id={`group:${group.id}`}
        label={groupLabel(group)}
        box={{ x: x - 4, y, width: width + 10, height: titleHeight + 1 }}
      >
        <text
          class={withHighlight("name", layer.highlight === `group:${group.id}`)}
          data-word={group.role === "sink" ? "Sink connector" : undefined}
          x={x + 2}
          y={y + 16}
        >
          {name}
        </text>
        <text class="end" x={x + width} y={y + 16}>
          {fit(lagCaptions(layer, group), width - textWidth(name, "name") - (buttonsWidth || 10) - 2)}
        </text>
        <Notes group={group} x={x + 2} y={y + 16 + LINE_HEIGHT} width={width} />
      </Selectable>
      {buttonsWidth > 0 && (
        <Controls>
          <MemberButtons group={group} x={x + 3 + textWidth(name, "name") + buttonsWidth} y={y + 11} />
        </Controls>
      )}
      {members.length === 0 && (
        <text x={x + 22} y={y + height - 5}>
          no consumers
        </text>
      )}
      {members.map((place) => (
        <Consumer key={place.member.id} {...layer} group={group} place={place} />
      ))}
    </>
  );
}

function Consumer({ group, place, ...layer }: Layer & { group: Group; place: MemberLayout }) {
  const { member, x, y, width, height } = place;
  const name = fitMemberName(
    member,
    group.members,
    group.state === NO_GROUP ? width - 26 : Math.max(28, width / 2 - 4),
  );
  const indent = 20 + Math.max(22, textWidth(name, "label") + 6);
  const isOut = member.state === "out" || (member.state === "dead" && member.assigned.length === 0);
  return (
    <Selectable
      id={memberId(group, member)}
      label={memberLabel(group, member)}
      box={{ x: x - 4, y: y - height / 2, width: width + 4, height }}
    >
      {group.state !== NO_GROUP && (
        <Ring
          x={x + RING_INSET}
          y={y}
          left={isOut ? 0 : sessionLeft(layer.t_us, member.last_heartbeat_us, group.session_us)}
        />
      )}
      <text class={memberAppearance(layer, group, member)} data-word="Consumer" x={x + 20} y={y + 4.5}>
        {name}
      </text>
      <text class={isBroken(member) ? "bad" : ""} x={x + indent} y={y + 4.5}>
        {fit(memberCaptions(group, member), width - indent)}
      </text>
    </Selectable>
  );
}

function GroupBelow({ place: { group, y, width }, ...layer }: Layer & { place: GroupLayout }) {
  const { layout } = layer;
  const buttonsWidth = useButtonsWidth(group);
  const others = group.members.filter((member) => isBroken(member) || member.assigned.length === 0);
  const rest = others.map((member) => `${memberName(member)} ${memberStatus(member)}`.trim()).join(", ");
  const restCount = count(others.length, "consumer") + (group.state === NO_GROUP ? "" : " not reading");
  return (
    <>
      <Selectable
        id={`group:${group.id}`}
        label={groupLabel(group)}
        box={{ x: -6, y, width: layout.headWidth, height: 42 }}
      >
        <text class={withHighlight("label strong", layer.highlight === `group:${group.id}`)} x={0} y={y + 19}>
          {fitDistinctName(group.id, groupIds(layer), layout.headWidth - 8, "strong")}
        </text>
        <text x={0} y={y + 35}>
          {fit(lagCaptions(layer, group), layout.headWidth - 8)}
        </text>
      </Selectable>
      {buttonsWidth > 0 && (
        <Controls>
          <MemberButtons group={group} x={width} y={y + 33} />
        </Controls>
      )}
      <Notes group={group} x={0} y={y + 35 + LINE_HEIGHT} width={width} />
      {group.offsets.map(({ id: partition, owner }, index) => {
        const x = columnOf(layout, `${group.topic}/${partition}`)?.x;
        const member = group.members.find(({ id }) => id === owner);
        if (x === undefined) return null;
        if (!member)
          return (
            <text x={x} y={y + 19}>
              {fit(group.is_share ? ["shared"] : ["unassigned", "none"], layout.columnWidth - 4)}
            </text>
          );
        const name = fitMemberName(member, group.members, layout.columnWidth - 12);
        return (
          <Selectable
            key={partition}
            id={memberId(group, member)}
            label={memberLabel(group, member)}
            box={{ x: x - 4, y, width: layout.columnWidth, height: buttonsWidth > 0 ? 24 : 42 }}
          >
            <text class={memberAppearance(layer, group, member)} data-word="Consumer" x={x} y={y + 19}>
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
          {fit([rest, restCount], width - layout.headWidth - buttonsWidth)}
        </text>
      )}
    </>
  );
}
