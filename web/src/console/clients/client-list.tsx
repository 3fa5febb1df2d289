import { count, number } from "../../text/format";
import type { Client, ClientListing } from "../api/schema";
import { ago, byteRate, compact } from "../format";
import { queryParam } from "../router";
import { topicsColumn } from "../topics/topics-column";
import { numberColumn } from "../ui/columns";
import { QueryCheckbox, Search, searched } from "../ui/fields";
import { Name } from "../ui/name";
import { ProblemList } from "../ui/problem";
import { Table, type Column } from "../ui/table";
import { CLIENT_COLUMNS, withoutCommonUser } from "./columns";
import { coverage, Listing } from "./listing";
import { clientHref, clientName, failureOf, isThrottled, libraryNames, topicsOf, totalRate } from "./model";

const MAX_PROBLEMS = 3;

const COLUMNS: Column<{ client: Client }>[] = [
  ...CLIENT_COLUMNS,
  {
    name: "Library",
    width: 136,
    isSecondary: true,
    cell: ({ client }) => <Name name={libraryNames(client) ?? "—"} />,
    sortBy: ({ client }) => libraryNames(client),
  },
  topicsColumn(({ client }) => topicsOf(client)),
  numberColumn("Produces", 88, ({ client }) => totalRate(client.produces), byteRate),
  numberColumn("Fetches", 88, ({ client }) => totalRate(client.consumes), byteRate),
  { ...numberColumn("Req./s", 66, ({ client }) => client.requests_per_second, compact), isSecondary: true },
  {
    name: "Notes",
    width: 170,
    isSecondary: true,
    cell: ({ client }) => <Notes client={client} />,
    sortBy: ({ client }) => (failureOf(client) ? -Infinity : -client.findings.length),
  },
];

/** The clients for which `includes` is true, busiest first. Without that filter, their problems come first. */
export function ClientList({ includes }: { includes?(client: Client): boolean }) {
  return (
    <Listing>
      {(listing) => (
        <>
          {!includes && <ProblemList problems={listing.problems} limit={MAX_PROBLEMS} />}
          <ClientTable {...listing} items={includes ? listing.items.filter(includes) : listing.items} />
        </>
      )}
    </Listing>
  );
}

function ClientTable(listing: ClientListing) {
  const { items } = listing;
  let clients = searched(items, searchText);
  if (queryParam("problems")) clients = clients.filter((it) => isThrottled(it) || failureOf(it));
  if (queryParam("connected")) clients = clients.filter(({ connections }) => connections > 0);
  return (
    <>
      <div class="toolbar">
        <Search label="Search ids, users, topics, libraries" />
        <QueryCheckbox label="Only failing or throttled" param="problems" />
        <QueryCheckbox label="Only connected" param="connected" />
        <span class="actions">
          {clients.length < items.length && `${number(clients.length)} of `}
          {count(items.length, "client")}, with rates across all brokers
        </span>
      </div>
      <Table
        name="Clients"
        rows={clients.map((client) => ({ client }))}
        rowKey={({ client }) => clientHref(client)}
        columns={withoutCommonUser(COLUMNS, items)}
        sortParam="sort"
        empty={items.length > 0 ? "No client matches the filters." : `No clients. ${coverage(listing)}`}
      />
    </>
  );
}

function searchText(client: Client): string {
  const { user, libraries, addresses, groups } = client;
  const notes = notesOf(client).map(({ text }) => text);
  return [clientName(client), user, libraries, addresses, groups, topicsOf(client), notes].flat().join(" ");
}

/** Returns what is notable about a client, most important first. */
function notesOf(client: Client): { text: string; isBad?: boolean }[] {
  const notes = client.findings.map(({ title, severity }) => ({ text: title, isBad: severity !== "notice" }));
  const departure = client.connections === 0 ? [{ text: `Left ${ago(client.last_seen_ms)}` }] : [];
  return [...notes.filter(({ isBad }) => isBad), ...departure, ...notes.filter(({ isBad }) => !isBad)];
}

function Notes({ client }: { client: Client }) {
  const notes = notesOf(client);
  if (!notes[0]) return null;
  return (
    <span title={notes.map(({ text }) => text).join("\n")}>
      <span class={notes[0].isBad ? "tag bad" : "tag"}>{notes[0].text}</span>
      {notes.length > 1 && <span class="tag">+{notes.length - 1}</span>}
    </span>
  );
}
