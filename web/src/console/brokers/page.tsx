import { count } from "../../text/format";
import type { List } from "../api/client";
import type { BrokerSummary } from "../api/schema";
import { useApi } from "../api/use-api";
import { ConfigTable } from "../configs/config-table";
import { Loaded } from "../ui/loaded";
import { Page } from "../ui/page";
import { Problem } from "../ui/status";
import { BalanceButton, ElectButton } from "./balancing";
import { BrokerTable } from "./broker-table";
import { Quorum } from "./quorum";
import { ReassignmentProgress } from "./reassignments";

/** Serves `brokers`, and `brokers/<id>` with that broker's configuration. */
export default function BrokersPage({ path: [id] }: { path: string[] }) {
  return id === undefined ? (
    <Page
      title="Brokers"
      actions={
        <>
          <ElectButton />
          <BalanceButton />
        </>
      }
    >
      <Brokers />
      <Quorum />
      <ReassignmentProgress />
    </Page>
  ) : (
    <Page title={`Broker ${id}`} parent={{ name: "Brokers", href: "brokers" }}>
      <ConfigTable kind="broker" name={id} />
    </Page>
  );
}

function Brokers() {
  return (
    <Loaded resource={useApi<List<BrokerSummary>>("brokers")}>
      {({ items }) => (
        <>
          {items.map((broker) => (
            <BrokerProblem {...broker} />
          ))}
          <BrokerTable brokers={items} />
        </>
      )}
    </Loaded>
  );
}

function BrokerProblem({ id, state, replicas, offline_log_dirs }: BrokerSummary) {
  if (state === "up" && offline_log_dirs.length === 0) return null;
  return (
    <Problem scenario="broker-crash">
      {state === "up"
        ? `Broker ${id} cannot use ${offline_log_dirs.join(", ")}. `
        : `Broker ${id} is ${state}. It has ${count(replicas, "replica")}. `}
      <a class="link" href="topics?unhealthy=true&internal=true">
        Affected topics
      </a>
    </Problem>
  );
}
