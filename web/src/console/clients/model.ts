// The names and the derived values of a client, which the console's pages and Topology share.

import type { Client, ClientError } from "../api/schema";
import { printable } from "../printable";
import { url } from "../router";

export const CLIENTS_POLL_MS = 5000;
/** An error or a throttled request counts as a current problem for this long. */
const RECENT_MS = 5 * 60_000;

export const clientName = ({ client_id }: Pick<Client, "client_id">) => printable(client_id) || "(no client id)";
export const userName = ({ user }: Client) => printable(user.replace(/^User:/, ""));
export const libraryNames = ({ libraries }: Client) => printable(libraries.join(", ")) || null;
/** The address of a client's page. It also serves as the client's key. */
export const clientHref = ({ user, client_id }: Client) => url`clients/${user}/${client_id}`;

export const topicsOf = ({ produces, consumes, errors }: Client) => [
  ...new Set([...produces, ...consumes, ...errors].flatMap(({ topic }) => (topic ? printable(topic) : []))),
];

/** Returns the bytes per second of all `topics`. */
export const totalRate = (topics: { bytes_per_second: number }[]) =>
  topics.reduce((sum, { bytes_per_second }) => sum + bytes_per_second, 0);

/** Errors that a client handles by itself, when a leader or a coordinator moves. */
const ROUTINE_ERROR = /^(NOT_LEADER_OR_FOLLOWER|LEADER_NOT_AVAILABLE|\w+_LEADER_EPOCH|\w*COORDINATOR\w*)$/;

const isRecent = (time_ms: number | null) => time_ms !== null && Date.now() - time_ms < RECENT_MS;
export const isThrottled = (client: Client) => isRecent(client.last_throttled_ms);
export const isRoutine = ({ error }: ClientError) => ROUTINE_ERROR.test(error);
export const isProblem = (error: ClientError) => isRecent(error.last_seen_ms) && !isRoutine(error);

/** Returns 0 for a client without problems. Errors rank above throttling, and throttling above findings. */
export function severity(client: Client): number {
  if (client.errors.some(isProblem)) return 3;
  return isThrottled(client) ? 2 : Number(client.findings.length > 0);
}
