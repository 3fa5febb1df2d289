import { capitalize } from "../../text/format";
import type { BrokerSummary } from "../api/schema";
import { bytes } from "../format";
import { url } from "../router";
import { numberColumn, textColumn } from "../ui/columns";
import { Name } from "../ui/name";
import { Meter, Status } from "../ui/status";
import { Table, type Column } from "../ui/table";

const COLUMNS: Column<BrokerSummary>[] = [
  {
    name: "Broker",
    width: 110,
    cell: ({ id }) => <Name name={`Broker ${id}`} href={url`brokers/${id}`} />,
    sortBy: ({ id }) => id,
  },
  { name: "Status", width: 140, cell: (broker) => <BrokerStatus {...broker} />, sortBy: ({ state }) => state },
  textColumn("Address", undefined, ({ address }) => address),
  textColumn("Rack", 90, ({ rack }) => rack),
  // The metadata names such a broker as the leader until a controller fences it.
  numberColumn("Leaders", 90, ({ state, leaders }) => (state === "unreachable" ? null : leaders)),
  numberColumn("Replicas", 92, ({ replicas }) => replicas),
  numberColumn("Log size", 100, ({ size_bytes }) => size_bytes, bytes),
  {
    name: "Disk",
    width: 230,
    hint: "The bar shows how much of the available space the logs use.",
    cell: (broker) => <Disk {...broker} />,
    sortBy: ({ free_bytes }) => free_bytes,
  },
];

/** The brokers with their state, load and disk use. */
export function BrokerTable({ brokers }: { brokers: BrokerSummary[] }) {
  return <Table name="Brokers" rows={brokers} rowKey={({ id }) => id} columns={COLUMNS} />;
}

/** Whether the broker is live and responds to requests, however well it serves them. */
export function responds({ state }: BrokerSummary): boolean {
  return state !== "down" && state !== "unreachable";
}

function BrokerStatus({ state, restriction, offline_log_dirs }: BrokerSummary) {
  if (state === "suspect") return <Status tone="busy">Suspect</Status>;
  if (state !== "up") return <Status tone="bad">{capitalize(state)}</Status>;
  if (offline_log_dirs.length > 0) return <Status tone="bad">Disk failed</Status>;
  return restriction ? <Status tone="idle">{capitalize(restriction)}</Status> : <Status tone="ok">Up</Status>;
}

function Disk({ size_bytes, free_bytes }: BrokerSummary) {
  if (size_bytes === null || free_bytes === null) return <>—</>;
  const fraction = size_bytes / (size_bytes + free_bytes);
  return <Meter fraction={fraction}>{bytes(free_bytes)} free</Meter>;
}
