import { capitalize, count } from "../../text/format";
import type { OpenTransaction, Transaction, Transactions } from "../api/schema";
import { useApi } from "../api/use-api";
import { integer, timeSpan } from "../format";
import { url } from "../router";
import { summarizePartitions } from "../topics/partition-list";
import { nameColumn, numberColumn } from "../ui/columns";
import { Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Empty, Page, Section } from "../ui/page";
import { Problem, ScenarioLink, Status, type Tone } from "../ui/status";
import { Table, type Column } from "../ui/table";
import { AbortButton, AbortHangingButton } from "./abort";

const POLL_MS = 5000;

const COLUMNS: Column<Transaction>[] = [
  nameColumn("Transactional id", (row) => row.transactional_id),
  {
    name: "State",
    width: 170,
    cell: ({ state }) => <Status tone={toneOf(state)}>{state}</Status>,
    sortBy: ({ state }) => state,
  },
  nameColumn("Partitions", (row) => partitionsOf(row) || "—"),
  { name: "Producer id", width: 110, isNumeric: true, cell: (row) => row.producer_id },
  numberColumn("Epoch", 80, (row) => row.producer_epoch),
  numberColumn("Timeout", 96, (row) => row.timeout_ms, timeSpan),
  numberColumn("Open for", 110, (row) => row.open_ms, timeSpan),
  {
    name: "Actions",
    width: 90,
    isNumeric: true,
    cell: (row) => row.state === "Ongoing" && <AbortButton id={row.transactional_id} />,
  },
];

const OPEN_COLUMNS: Column<OpenTransaction>[] = [
  nameColumn(
    "Topic",
    ({ topic }) => topic,
    (topic) => url`topics/${topic}/consumers`,
  ),
  numberColumn("Partition", 96, ({ partition }) => partition),
  {
    name: "Status",
    width: 130,
    cell: ({ status }) => <Status tone={status === "hanging" ? "bad" : "busy"}>{capitalize(status)}</Status>,
    sortBy: ({ status }) => status,
  },
  nameColumn("Transactional id", (row) => row.transactional_id ?? "—"),
  { name: "Producer id", width: 110, isNumeric: true, cell: (row) => row.producer_id },
  { name: "First offset", width: 130, isNumeric: true, cell: (row) => integer(row.first_offset) },
  numberColumn("Idle for", 110, (row) => row.idle_ms, timeSpan),
  {
    name: "Actions",
    width: 90,
    isNumeric: true,
    cell: (row) => row.status === "hanging" && <AbortHangingButton {...row} />,
  },
];

/** Lists the transactional ids, and the partitions where an open transaction is blocking the last stable offset. */
export default function TransactionsPage() {
  return (
    <Page title="Transactions">
      <Loaded resource={useApi<Transactions>("transactions", POLL_MS)}>
        {(data) => (data.items.length + data.open.length > 0 ? <Tables {...data} /> : <NoTransactions />)}
      </Loaded>
    </Page>
  );
}

function Tables({ items, open }: Transactions) {
  const hanging = open.filter(({ status }) => status === "hanging").length;
  return (
    <>
      {hanging > 0 && (
        <Problem scenario="hanging-tx">
          <b>{count(hanging, "partition has", "partitions have")} a hanging transaction.</b> No coordinator will end it,
          so it blocks read_committed consumers until you abort it below.
        </Problem>
      )}
      <div class="toolbar">
        <Search label="Search ids and topics" />
        <span class="actions">{count(items.length, "transactional id")}</span>
      </div>
      <Table
        name="Transactions"
        rows={searched(items, (row) => `${row.transactional_id} ${partitionsOf(row) ?? ""}`)}
        rowKey={(row) => row.transactional_id}
        columns={COLUMNS}
        sort="-Open for"
        sortParam="sort"
      />
      <Section
        title="Partitions with an open transaction"
        aside={<ScenarioLink scenario="hanging-tx">Why read_committed consumers wait</ScenarioLink>}
      >
        <Table
          name="Open transactions"
          rows={searched(open, (row) => `${row.transactional_id ?? ""} ${row.topic}`)}
          rowKey={(row) => `${row.topic}/${row.partition}/${row.producer_id}`}
          columns={OPEN_COLUMNS}
          sort="-Idle for"
        />
      </Section>
    </>
  );
}

function NoTransactions() {
  return (
    <Empty title="No transactions">
      <p>
        A producer with a <code>transactional.id</code> writes to several partitions atomically. Its transactions appear
        here, with the partitions in which they hold back read_committed consumers.
      </p>
      <ScenarioLink scenario="eos">See exactly-once processing in the explorer</ScenarioLink>
    </Empty>
  );
}

function partitionsOf({ partitions }: Transaction) {
  return summarizePartitions(partitions);
}

function toneOf(state: string): Tone {
  if (state === "CompleteCommit") return "ok";
  return state === "Ongoing" || state.startsWith("Prepare") ? "busy" : "idle";
}
