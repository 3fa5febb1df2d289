import { fit, fitDistinctName } from "../marks/measure";

/** In less width, a shortened id has too few characters to be recognized. */
const MIN_SHORTENED_WIDTH = 48;
/** A longer id was generated. A shorter one was chosen by a person, and its number must not be replaced. */
const MAX_CHOSEN_ID_LENGTH = 20;

const clientOf = (id: string) => id.replace(/-[0-9a-f]{8}-[0-9a-f-]{27}$/, "");

/** Shortens one of a group's member `ids`: first to its client id, and as a last resort to its position. */
export function fitMemberId(id: string, ids: string[], width: number): string {
  const client = clientOf(id);
  const isIllegible = width < MIN_SHORTENED_WIDTH && id.length > MAX_CHOSEN_ID_LENGTH;
  const shortest = isIllegible ? `#${ids.indexOf(id) + 1}` : fitDistinctName(client, ids.map(clientOf), width, "label");

  return fit([id, client, shortest], width, "label");
}
