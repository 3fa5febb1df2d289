import type { List } from "../api/client";
import type { BrokerSummary, Health, Maintenance, Problem } from "../api/schema";
import { useApi } from "../api/use-api";
import { ClientList } from "../clients/client-list";
import { ConfigTable } from "../configs/config-table";
import { EventSearch } from "../events/search";
import { url } from "../router";
import { Loaded } from "../ui/loaded";
import { NotFound, Page, Tabs } from "../ui/page";
import { ProblemList } from "../ui/problem";
import { BalanceButton, ElectButton } from "./balancing";
import { BrokerTable, responds } from "./broker-table";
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
          <NodeProblems />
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
      {broker && <NodeProblems id={id} />}
      {broker?.restriction === "maintenance" && <ReadinessToStop id={id} />}
      {broker && <BrokerTable brokers={[broker]} />}
      <Tabs base={url`brokers/${id}`} tabs={TABS} current={tab} />
      {tab === "" && (!broker || responds(broker)) && <ConfigTable kind="broker" name={id} />}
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

/** The problems of one node, or of all. */
function NodeProblems({ id }: { id?: string }) {
  const problems = useApi<Health>("health").data?.problems ?? [];
  const isAboutNode = ({ subjects, effects }: Problem): boolean =>
    subjects.some((subject) => "node" in subject && (id === undefined || String(subject.node) === id)) ||
    effects.some(isAboutNode);
  return <ProblemList problems={problems.filter(isAboutNode)} isOwnPage />;
}
