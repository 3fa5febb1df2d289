// Describes real clients in the panel and in text mode.

import { NO_GROUP } from "../../cluster/entities";
import { Table } from "../../cluster/tables";
import type { Client } from "../../console/api/schema";
import { clientHref, clientName, failureOf, libraryNames, userName } from "../../console/clients/model";
import { byteRate } from "../../console/format";
import type { Id, State } from "../../contract";
import type { Description } from "../../panel/facts";

/** Describes the selected entity if it is one that `withClients` has added. */
export function describeClient(id: Id | null, clients: Map<Id, Client>): Description | undefined {
  if (id === `group:${NO_GROUP}`)
    return {
      what: "These consumers choose their own partitions. They commit no offsets, so their lag is unknown.",
      facts: [],
    };
  const client = clients.get(id ?? "");
  if (!client) return undefined;
  return {
    title: clientName(client),
    what: `A client of the user ${userName(client)}.`,
    facts: [
      { name: "Library", value: libraryNames(client) },
      { name: "Connections", value: client.connections },
      ...usesOf(client).map(({ verb, topic, bytes_per_second }) => ({
        name: `${verb} ${topic}`,
        value: byteRate(bytes_per_second),
      })),
    ],
    error: failureOf(client)?.title,
    more: (
      <a class="link" href={clientHref(client)}>
        Open this client
      </a>
    ),
  };
}

/** Lists the clients of the topics in `state`. */
export function ClientTable({ state, clients }: { state: State; clients: Client[] }) {
  const rows = clients.flatMap((client) =>
    usesOf(client)
      .filter(({ topic }) => state.topics.some(({ id }) => id === topic))
      .map(({ verb, topic, bytes_per_second }) => [
        <a class="link" href={clientHref(client)}>
          {clientName(client)}
        </a>,
        `${verb} ${topic}`,
        byteRate(bytes_per_second),
      ]),
  );
  if (rows.length === 0) return null;
  return (
    <div class="tables">
      <Table caption="Clients" head={["Client id", "Use", "Rate"]} rows={rows} />
    </div>
  );
}

const usesOf = ({ produces, consumes }: Client) => [
  ...produces.map((use) => ({ ...use, verb: "Writes" })),
  ...consumes.map((use) => ({ ...use, verb: "Reads" })),
];
