// The columns that the list of clients, a client's page and a topic's tab share.

import type { Client, ClientError, ConsumedTopic, ProducedTopic } from "../api/schema";
import { ago, byteRate, bytes, compact } from "../format";
import { numberColumn, secondary, textColumn } from "../ui/columns";
import { Name } from "../ui/name";
import { OwnTag } from "../ui/own";
import type { Column } from "../ui/table";
import { clientHref, clientName, userName } from "./model";

export const CLIENT_COLUMNS: Column<{ client: Client }>[] = [
  {
    name: "Client id",
    cell: ({ client }) => (
      <>
        <Name name={clientName(client)} href={clientHref(client)} />
        <OwnTag {...client} />
      </>
    ),
    sortBy: ({ client }) => client.client_id,
  },
  ...secondary<{ client: Client }>(textColumn("User", 112, ({ client }) => userName(client))),
];

/** Leaves out the column of users if all clients have the same one, which makes room for long ids. */
export function withoutCommonUser<Row>(columns: Column<Row>[], clients: Client[]): Column<Row>[] {
  const users = new Set(clients.map(({ user }) => user));
  return users.size > 1 ? columns : columns.filter(({ name }) => name !== "User");
}

export const PRODUCE_COLUMNS: Column<ProducedTopic>[] = [
  numberColumn("Records/s", 92, (it) => it.records_per_second, compact),
  numberColumn("Rate", 100, (it) => it.bytes_per_second, byteRate),
  numberColumn("Mean batch", 100, (it) => (it.batches > 0 ? Math.round(it.bytes / it.batches) : null), bytes),
  textColumn("acks", 76, (it) => it.acks.join(", ") || null),
  textColumn("Idempotence", 110, idempotenceOf),
  textColumn("Compression", 110, (it) => it.compression.join(", ") || null),
  numberColumn("Last write", 104, (it) => (it.batches > 0 ? it.last_used_ms : null), ago),
];

export const CONSUME_COLUMNS: Column<ConsumedTopic>[] = [
  numberColumn("Rate", 100, (it) => it.bytes_per_second, byteRate),
  numberColumn("Total", 100, (it) => it.bytes, bytes),
  textColumn("Isolation level", 164, isolationOf),
  numberColumn("Last fetch", 104, (it) => it.last_used_ms, ago),
];

export const ERROR_COLUMNS: Column<ClientError>[] = [
  textColumn("Error", undefined, (it) => it.error),
  textColumn("Request", 180, (it) => it.api),
  numberColumn("Count", 90, (it) => it.count),
  numberColumn("Last seen", 104, (it) => it.last_seen_ms, ago),
];

function isolationOf({ is_read_committed }: ConsumedTopic): string | null {
  if (is_read_committed === null) return null;
  return is_read_committed ? "read_committed" : "read_uncommitted";
}

/** Only an accepted batch shows whether its producer is idempotent. */
function idempotenceOf({ batches, is_idempotent, is_transactional }: ProducedTopic): string | null {
  if (batches === 0) return null;
  if (is_transactional) return "transactional";
  return is_idempotent ? "on" : "off";
}
