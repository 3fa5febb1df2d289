// The names and the derived values of a client, which the console's pages and Topology share.

import type { Client } from "../api/schema";
import { printable } from "../printable";
import { url } from "../router";

export const CLIENTS_POLL_MS = 5000;

export const clientName = ({ client_id }: Pick<Client, "client_id">) => printable(client_id) || "(no client id)";
export const userName = ({ user }: Client) => printable(user.replace(/^User:/, ""));
export const libraryNames = ({ libraries }: Client) => printable(libraries.join(", ")) || null;
/** The address of a client's page. It also serves as the client's key. */
export const clientHref = ({ user, client_id }: Pick<Client, "user" | "client_id">) =>
  url`clients/${user}/${client_id}`;

export const topicsOf = ({ produces, consumes, errors }: Client) => [
  ...new Set([...produces, ...consumes, ...errors].flatMap(({ topic }) => (topic ? printable(topic) : []))),
];

/** Returns the bytes per second of all `topics`. */
export const totalRate = (topics: { bytes_per_second: number }[]) =>
  topics.reduce((sum, { bytes_per_second }) => sum + bytes_per_second, 0);

/** The most urgent problem of a client that is more than a notice. */
export const failureOf = ({ findings }: Client) => findings.find(({ severity }) => severity !== "notice");
export const isThrottled = ({ findings }: Client) => findings.some(({ kind }) => kind === "throttled");
