import { count, number } from "../../text/format";
import type { Client } from "../api/schema";
import { ago, compact, dateTime, timeSpan } from "../format";
import { url } from "../router";
import { Missing } from "../ui/loaded";
import { Name } from "../ui/name";
import { OwnNotice } from "../ui/own";
import { Empty, Page, Section, Stats } from "../ui/page";
import { ProblemList } from "../ui/problem";
import { Table, type Column } from "../ui/table";
import { CONSUME_COLUMNS, ERROR_COLUMNS, PRODUCE_COLUMNS } from "./columns";
import { coverage, Listing } from "./listing";
import { clientName, isThrottled, libraryNames, userName } from "./model";
import "./clients.css";

/** One application: all connections with the same user and client id. */
export function ClientPage({ user, client_id }: Pick<Client, "user" | "client_id">) {
  return (
    <Page title={clientName({ client_id })} parent={{ name: "Clients", href: "clients" }}>
      <Listing query={{ client_id }}>
        {(listing) => {
          const client = listing.items.find((it) => it.user === user && it.client_id === client_id);
          return client ? (
            <Details {...client} />
          ) : (
            <Empty title="No broker reports this client">
              <p>{coverage(listing)}</p>
            </Empty>
          );
        }}
      </Listing>
    </Page>
  );
}

function Details(client: Client) {
  const { connections, last_throttled_ms, throttled_requests } = client;
  return (
    <>
      <OwnNotice {...client} />
      {client.is_truncated && (
        <Missing reasons={["this client has more topics, addresses or errors than a broker keeps"]} />
      )}
      <Stats
        items={[
          { name: "User", value: userName(client) },
          { name: "Library", value: libraryNames(client) ?? "Not reported" },
          {
            name: "Connections",
            value: number(connections),
            note: connections === 0 ? `left ${ago(client.last_seen_ms)}` : undefined,
          },
          { name: "Requests/s", value: compact(client.requests_per_second) },
          last_throttled_ms === null
            ? { name: "Throttled", value: "No" }
            : {
                name: "Throttled",
                value: timeSpan(client.throttle_time_ms),
                note: `in ${count(throttled_requests, "request")}, last ${ago(last_throttled_ms)}`,
                isBad: isThrottled(client),
              },
        ]}
      />
      <ProblemList problems={client.findings} isOwnPage />
      <ByTopic title="Recent errors" rows={client.errors} columns={ERROR_COLUMNS} />
      <ByTopic title="Writes" rows={client.produces} columns={PRODUCE_COLUMNS} />
      <ByTopic title="Reads" rows={client.consumes} columns={CONSUME_COLUMNS} />
      <Origin {...client} />
    </>
  );
}

function ByTopic<Row extends { topic: string | null }>(props: { title: string; rows: Row[]; columns: Column<Row>[] }) {
  const { title, rows, columns } = props;
  if (rows.length === 0) return null;
  const topic: Column<Row> = {
    name: "Topic",
    cell: ({ topic }) => (topic ? <Name name={topic} href={url`topics/${topic}/clients`} /> : "—"),
    sortBy: ({ topic }) => topic,
  };
  return (
    <Section title={title}>
      <Table name={title} rows={rows} rowKey={(row) => rows.indexOf(row)} columns={[topic, ...columns]} />
    </Section>
  );
}

function Origin({ groups, addresses, brokers, first_seen_ms, last_seen_ms }: Client) {
  return (
    <dl class="box client-origin">
      <dt>Groups</dt>
      <dd>{groups.length > 0 ? groups.map((id) => <Name name={id} href={url`groups/${id}`} />) : "None"}</dd>
      <dt>Addresses</dt>
      <dd>{addresses.join(", ") || "—"}</dd>
      <dt>Brokers</dt>
      <dd>
        {brokers.length > 0
          ? brokers.map((id) => <Name name={`Broker ${id}`} href={url`brokers/${id}/clients`} />)
          : "—"}
      </dd>
      <dt>Seen</dt>
      <dd>
        From {dateTime(first_seen_ms)} to {dateTime(last_seen_ms)}
      </dd>
    </dl>
  );
}
