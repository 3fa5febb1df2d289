// Entity names for use in sentences. An id is never capitalized, so that it reads exactly as it is drawn.

import type { Group, Id, Part, Producer, State } from "../contract";
import { nameOf, partName } from "../text/names";
import { lookUp } from "./entities";

const GROUP_KINDS = { sink: "Sink connector", processor: "Stream processor" };

export const groupKind = ({ role }: Group) => (role ? GROUP_KINDS[role] : "Group");
export const groupTitle = (group: Group) => `${groupKind(group)} ${group.id}`;
export const producerTitle = ({ id, source }: Producer) => `${source ? "Source connector" : "Producer"} ${id}`;

/** Returns `P1`, or `P1 of orders` if there are several topics. */
export const partTitle = (state: State, part: Part) =>
  state.topics.length > 1 ? `${partName(part)} of ${part.slice(0, part.lastIndexOf("/"))}` : partName(part);

/** Returns a name that can start a sentence: `Broker 2`, `Producer checkout`, `C1 of billing`. */
export function titleOf(state: State, id: Id): string {
  const { kind, group, producer } = lookUp(state, id);
  if (producer) return producerTitle(producer);
  if (group && kind === "group") return groupTitle(group);
  return group && kind === "cons" && state.groups.length > 1 ? `${nameOf(id)} of ${group.id}` : nameOf(id);
}
