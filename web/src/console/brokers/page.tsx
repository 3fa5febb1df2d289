import { count } from "../../text/format";
import type { List } from "../api/client";
import type { BrokerSummary, Maintenance } from "../api/schema";
import { useApi } from "../api/use-api";
import { ClientList } from "../clients/client-list";
import { ConfigTable } from "../configs/config-table";
import { EventSearch } from "../events/search";
import { url } from "../router";
import { Loaded } from "../ui/loaded";
import { NotFound, Page, Tabs } from "../ui/page";
import { Problem } from "../ui/status";
import { BalanceButton, ElectButton } from "./balancing";
import { BrokerTable } from "./broker-table";
import { Healing } from "./healing";
import { MaintenanceButton, MaintenanceState, RemoveButton } from "./lifecycle";
import { Quorum } from "./quorum";
import { ReassignmentProgress } from "./reassignments";

const TABS = { "": "Configuration", clients: "Clients", events: "Events" };

/** Serves `brokers`, and `brokers/<id>/<tab>`. */
export default function BrokersPage({ path: [id, tab = ""] }: { path: string[] }) {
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
      <Healing />
      <Quorum />
      <ReassignmentProgress />
    </Page>
  ) : (
    <Broker id={id} tab={tab} />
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

/** Only a running broker reports its configuration, so a broker that is not up shows its state instead. */
function Broker({ id, tab }: { id: string; tab: string }) {
  const broker = useApi<List<BrokerSummary>>("brokers").data?.items.find((broker) => String(broker.id) === id);
  const actions = broker && (
    <>
      <MaintenanceButton {...broker} />
      <RemoveButton {...broker} />
    </>
  );
  return (
    <Page title={`Broker ${id}`} parent={{ name: "Brokers", href: "brokers" }} actions={actions}>
      {broker && <BrokerProblem {...broker} />}
      {broker?.restriction === "maintenance" && <ReadinessToStop id={id} />}
      {broker && <BrokerTable brokers={[broker]} />}
      <Tabs base={url`brokers/${id}`} tabs={TABS} current={tab} />
      {tab === "" && (broker?.state ?? "up") === "up" && <ConfigTable kind="broker" name={id} />}
      {tab === "clients" && <ClientList includes={({ brokers }) => brokers.includes(Number(id))} />}
      {tab === "events" && <EventSearch about={`broker:${id}`} />}
      {!Object.hasOwn(TABS, tab) && <NotFound />}
    </Page>
  );
}

function ReadinessToStop({ id }: { id: string }) {
  const resource = useApi<Maintenance>(`brokers/maintenance/state?broker=${id}`);
  return <Loaded resource={resource}>{(state) => <MaintenanceState {...state} />}</Loaded>;
}

function BrokerProblem({ id, state, replicas, offline_log_dirs }: BrokerSummary) {
  if (state === "up" && offline_log_dirs.length === 0) return null;
  return (
    <Problem scenario="broker-crash">
      {state === "up"
        ? `Broker ${id} cannot use ${offline_log_dirs.join(", ")}. `
        : `Broker ${id} is ${state}. It has ${count(replicas, "replica")}. `}
      {state === "unreachable" && "Check its host and its process. If it stays silent, the controller fences it. "}
      {state === "down" && (
        <>
          Start it or, if it will not return, run <code>ottla broker remove {id}</code>.{" "}
        </>
      )}
      <a class="link" href="topics?unhealthy=true&internal=true">
        Affected topics
      </a>
    </Problem>
  );
}
