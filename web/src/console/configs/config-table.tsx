import type { List } from "../api/client";
import type { Config } from "../api/schema";
import { useApi } from "../api/use-api";
import { queryParam, url } from "../router";
import { ChangeButton } from "../ui/change";
import { QueryCheckbox, Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Table } from "../ui/table";
import { EditConfig, type ConfigResource } from "./edit-config";
import { inUnits } from "./units";

const POLL_MS = 5000;
/** These are listed first, followed by the overridden configs. */
const COMMON = ["retention.ms", "retention.bytes", "cleanup.policy", "min.insync.replicas", "max.message.bytes"];

/** The effective configuration of a topic or broker, with the source of each value. */
export function ConfigTable(resource: ConfigResource) {
  const configs = useApi<List<Config>>(url`configs?kind=${resource.kind}&name=${resource.name}`, POLL_MS);
  const edit = (config: Config) =>
    config.is_read_only ? (
      <span class="muted">Read-only</span>
    ) : (
      <ChangeButton
        appearance="small"
        label={`Edit ${config.name}`}
        dialog={<EditConfig resource={resource} config={config} />}
      >
        Edit
      </ChangeButton>
    );
  return (
    <>
      <div class="toolbar">
        <Search label="Search configs" />
        <QueryCheckbox label="Only overridden" param="overridden" />
      </div>
      <Loaded resource={configs}>
        {({ items }) => (
          <Table
            name="Configuration"
            rows={searched(items, ({ name }) => name)
              .filter((config) => config.is_overridden || !queryParam("overridden"))
              .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name))}
            rowKey={({ name }) => name}
            sortParam="sort"
            empty="No config matches the filters."
            columns={[
              {
                name: "Name",
                width: 460,
                cell: ({ name, documentation }) => <code title={`${name}\n${documentation ?? ""}`}>{name}</code>,
                sortBy: ({ name }) => name,
              },
              { name: "Value", cell: (config) => <Value {...config} /> },
              {
                name: "Source",
                width: 130,
                cell: ({ source, is_overridden }) => (
                  <span class={is_overridden ? "tag accent" : "muted"}>{source}</span>
                ),
                sortBy: ({ source }) => source,
              },
              { name: "Actions", width: 100, isNumeric: true, cell: edit },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}

function Value({ name, value, is_sensitive }: Config) {
  if (!value) return <span class="muted">{is_sensitive ? "Hidden" : value === null ? "Not set" : "Empty"}</span>;
  return (
    <>
      <code title={value}>{value}</code> <span class="muted">{inUnits(name, value)}</span>
    </>
  );
}

const rank = ({ name, is_overridden }: Config) =>
  COMMON.includes(name) ? COMMON.indexOf(name) : COMMON.length + Number(!is_overridden);
