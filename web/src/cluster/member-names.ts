import type { Member } from "../contract";
import { fit, fitDistinctName } from "../marks/measure";

/** In less width, a shortened id has too few characters to be recognized. */
const MIN_SHORTENED_WIDTH = 48;
/** A longer id was generated. A shorter one was chosen by a person, and its number must not be replaced. */
const MAX_CHOSEN_ID_LENGTH = 20;

/** The end of an id that a coordinator has generated for a member of a classic group. */
const CLASSIC_SUFFIX = /-[0-9a-f]{8}-[0-9a-f-]{27}$/;

type Names = Pick<Member, "id" | "client_id">;

/** A classic member's id starts with its client id or its instance id. In the newer protocols, the whole id is random. */
function clientOf({ id, client_id }: Names): string {
  if (CLASSIC_SUFFIX.test(id)) return id.replace(CLASSIC_SUFFIX, "");
  return client_id || id;
}

/** Returns a member's id, after the name of its client unless the id starts with that. */
export function memberName(member: Names): string {
  const client = clientOf(member);
  return member.id.startsWith(client) ? member.id : `${client} (${member.id})`;
}

/** Shortens the name of one of a group's `members`: first to its client, and as a last resort to its position. */
export function fitMemberName(member: Names, members: Names[], width: number): string {
  const client = clientOf(member);
  const isIllegible = width < MIN_SHORTENED_WIDTH && member.id.length > MAX_CHOSEN_ID_LENGTH;
  const position = members.findIndex(({ id }) => id === member.id) + 1;
  const shortest = isIllegible ? `#${position}` : fitDistinctName(client, members.map(clientOf), width, "label");

  return fit([memberName(member), client, shortest], width, "label");
}
