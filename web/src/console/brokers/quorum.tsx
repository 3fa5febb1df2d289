import { capitalize } from "../../text/format";
import type { QuorumStatus, ReplicaStatus } from "../api/schema";
import { useApi } from "../api/use-api";
import { integer, timeSpan } from "../format";
import { numberColumn } from "../ui/columns";
import { Loaded } from "../ui/loaded";
import { Section } from "../ui/page";
import { ScenarioLink } from "../ui/status";
import { Table, type Column } from "../ui/table";

const age = (ms: number | null | undefined) => (ms == null ? "—" : ms < 1000 ? "just now" : `${timeSpan(ms)} ago`);

const COLUMNS: Column<ReplicaStatus>[] = [
  { name: "Node", width: 110, cell: ({ node }) => `Node ${node}`, sortBy: ({ node }) => node },
  {
    name: "Role",
    cell: ({ role }) => (role === "leader" ? <span class="tag accent">Active controller</span> : capitalize(role)),
  },
  numberColumn("Log end offset", 160, (replica) => replica.log_end_offset),
  numberColumn("Lag in records", 160, (replica) => replica.lag_records),
  numberColumn("Last fetch", 160, (replica) => replica.last_fetch_ms_ago, age),
  numberColumn("Last caught up", 160, (replica) => replica.caught_up_ms_ago, age),
];

/** The voters and observers of the metadata log. */
export function Quorum() {
  const quorum = useApi<QuorumStatus>("quorum");
  const aside = (
    <>
      {quorum.data && `Epoch ${quorum.data.leader_epoch}, high watermark ${integer(quorum.data.high_watermark)}.`}
      <ScenarioLink scenario="controller-failover">How failover works</ScenarioLink>
    </>
  );
  return (
    <Section title="Controller quorum" aside={aside}>
      <Loaded resource={quorum}>
        {({ replicas }) => (
          <Table name="Quorum" rows={replicas} rowKey={(row) => `${row.node}/${row.directory_id}`} columns={COLUMNS} />
        )}
      </Loaded>
    </Section>
  );
}
