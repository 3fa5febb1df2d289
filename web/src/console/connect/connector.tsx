import type { List } from "../api/client";
import type { Connector } from "../api/schema";
import { useApi } from "../api/use-api";
import { Loaded } from "../ui/loaded";
import { Empty, Page } from "../ui/page";
import { Problem } from "../ui/status";
import { Table } from "../ui/table";
import { ConnectorControls, Control } from "./controls";
import { ConnectorState, State, failuresOf } from "./state";

/** The exceptions with which converters reject a record. */
const UNREADABLE_RECORD = /DataException|SerializationException/;

/** One connector: its tasks and their errors. */
export function ConnectorPage({ name }: { name: string }) {
  const connectors = useApi<List<Connector>>("connectors");
  const connector = connectors.data?.items.find((connector) => connector.name === name);
  return (
    <Page
      title={name}
      parent={{ name: "Connect", href: "connect" }}
      status={connector && !connectors.error && <ConnectorState {...connector} />}
      actions={connector && <ConnectorControls connector={connector} />}
    >
      <Loaded resource={connectors}>
        {() => (connector ? <Tasks {...connector} /> : <Empty title="The worker has no such connector" />)}
      </Loaded>
    </Page>
  );
}

function Tasks(connector: Connector) {
  return (
    <>
      <Table
        name="Tasks"
        rows={connector.tasks}
        rowKey={({ id }) => id}
        empty="The connector has no tasks."
        columns={[
          { name: "Task", width: 120, cell: ({ id }) => `Task ${id}` },
          { name: "State", width: 180, cell: ({ state }) => <State state={state} /> },
          { name: "Worker", cell: ({ worker_id }) => worker_id },
          {
            name: "Actions",
            width: 110,
            isNumeric: true,
            cell: ({ id }) => <Control name={connector.name} task={id} action="restart" appearance="small" />,
          },
        ]}
      />
      {failuresOf(connector).map(({ source, cause, trace }) => (
        <div class="stack">
          <Problem scenario={UNREADABLE_RECORD.test(trace) ? "poison-pill" : null}>
            <b>{source} failed.</b> {cause}
          </Problem>
          <pre class="code-block">{trace}</pre>
        </div>
      ))}
    </>
  );
}
