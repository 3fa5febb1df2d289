import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { number } from "../../text/format";
import type { Body, List } from "../api/client";
import type { Quota, QuotaChange, QuotaEntity } from "../api/schema";
import { useApi } from "../api/use-api";
import { byteRate } from "../format";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { nameColumn, textColumn } from "../ui/columns";
import { Search, SelectField, TextField, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Table, type Column } from "../ui/table";

interface Kind {
  name: string;
  example: string;
  format(value: number): string;
}

const CONNECTIONS = "connection_creation_rate";
const perSecond = (value: number) => `${value}/s`;

/** The quotas, by their names in Kafka. */
const KINDS: Record<string, Kind> = {
  producer_byte_rate: { name: "Produced bytes", example: "10MiB", format: byteRate },
  consumer_byte_rate: { name: "Fetched bytes", example: "10MiB", format: byteRate },
  request_percentage: { name: "Request time", example: "200", format: (value) => `${value}% of a thread` },
  controller_mutation_rate: { name: "Partition changes", example: "5", format: perSecond },
  [CONNECTIONS]: { name: "New connections", example: "5", format: perSecond },
};

/** The types of entity, and the words for one with a name and for the default. */
const TYPES = [
  ["user", "user", "each user"],
  ["client-id", "client", "each client id"],
  ["ip", "address", "each IP address"],
] as const;

type Choice = "any" | "named" | "default";

const kindOf = (key: string): Kind => KINDS[key] ?? { name: key, example: "", format: number };

function describe(entity: QuotaEntity): string {
  const parts = TYPES.filter(([type]) => type in entity);
  return parts.map(([type, noun, each]) => (entity[type] === null ? each : `${noun} ${entity[type]}`)).join(", ");
}

const COLUMNS: Column<Quota>[] = [
  nameColumn("Applies to", ({ entity }) => describe(entity)),
  { name: "Limit", width: 150, isNumeric: true, cell: ({ key, value }) => kindOf(key).format(value) },
  textColumn("Quota", 170, ({ key }) => kindOf(key).name),
  {
    name: "Actions",
    width: 180,
    isNumeric: true,
    cell: (quota) => (
      <>
        <ChangeButton appearance="small" dialog={<ChangeQuota quota={quota} />}>
          Change
        </ChangeButton>
        <ChangeButton appearance="small danger" dialog={<DeleteQuota quota={quota} />}>
          Delete
        </ChangeButton>
      </>
    ),
  },
];

/** The limits on the rates of users, client ids and IP addresses. */
export function Quotas() {
  return (
    <Loaded resource={useApi<List<Quota>>("quotas")}>
      {({ items }) => (
        <>
          <div class="toolbar">
            <Search label="Search quotas" />
            <a class="link" href="clients?problems=true">
              Who is throttled?
            </a>
            <div class="actions">
              <ChangeButton appearance="primary" dialog={<AddQuota />}>
                Add quota
              </ChangeButton>
            </div>
          </div>
          <Table
            name="Quotas"
            rows={searched(items, ({ entity, key }) => `${describe(entity)} ${kindOf(key).name}`)}
            rowKey={({ entity, key }) => JSON.stringify([entity, key])}
            columns={COLUMNS}
            sort="Applies to"
            sortParam="sort"
            empty="No quotas found."
          />
        </>
      )}
    </Loaded>
  );
}

function AddQuota() {
  const [key, setKey] = useState("producer_byte_rate");
  const [choices, setChoices] = useState<Record<string, Choice>>({ user: "named", "client-id": "any", ip: "named" });
  const [names, setNames] = useState<Record<string, string>>({});
  const [value, setValue] = useState("");

  // Only the quota on connections applies to addresses.
  const types = TYPES.filter(([type]) => (type === "ip") === (key === CONNECTIONS));
  const entity: QuotaEntity = {};
  for (const [type] of types) {
    if (choices[type] !== "any") entity[type] = choices[type] === "default" ? null : (names[type] ?? "");
  }
  const isComplete = Object.keys(entity).length > 0 && !Object.values(entity).includes("");

  return (
    <SetQuota title="Add a quota" quota={isComplete && value ? { entity, key, value } : null}>
      <SelectField<string>
        label="Quota"
        options={Object.entries(KINDS).map(([key, { name }]) => [key, name] as const)}
        value={key}
        onChange={setKey}
      />
      {types.map(([type, noun, each]) => (
        <div class="field-row" key={type}>
          <SelectField<Choice>
            label={`Which ${noun}`}
            options={[
              ["named", `One ${noun}`],
              ["default", `Default for ${each}`],
              ...(type === "ip" ? [] : [["any", `Any ${noun}`] as const]),
            ]}
            value={choices[type] ?? "any"}
            onChange={(choice) => setChoices({ ...choices, [type]: choice })}
          />
          {choices[type] === "named" && (
            <TextField
              label={{ user: "User name", "client-id": "Client id", ip: "IP address" }[type]}
              value={names[type] ?? ""}
              onChange={(name) => setNames({ ...names, [type]: name })}
            />
          )}
        </div>
      ))}
      <LimitField quotaKey={key} value={value} onChange={setValue} />
    </SetQuota>
  );
}

function ChangeQuota({ quota }: { quota: Quota }) {
  const { entity, key } = quota;
  const [value, setValue] = useState(String(quota.value));
  return (
    <SetQuota title={`Change the quota of ${describe(entity)}`} quota={value ? { entity, key, value } : null}>
      <LimitField quotaKey={key} value={value} onChange={setValue} />
    </SetQuota>
  );
}

function LimitField({ quotaKey, ...field }: { quotaKey: string; value: string; onChange(value: string): void }) {
  const { name, example } = kindOf(quotaKey);
  const unit = quotaKey === "request_percentage" ? "in percent of one thread" : "per second";
  return <TextField label="Limit" hint={`${name} ${unit}, on each broker.`} placeholder={example} {...field} />;
}

function SetQuota(props: { title: string; quota: Body<"/quotas/set"> | null; children: ComponentChildren }) {
  const { format } = kindOf(props.quota?.key ?? "");
  return (
    <ChangeDialog<QuotaChange>
      title={props.title}
      action="Save"
      path="quotas/set"
      body={props.quota}
      preview={({ old_value, new_value }) => (
        <p>
          The limit will be {format(new_value)}
          {old_value !== null && ` instead of ${format(old_value)}`}.
        </p>
      )}
      done={({ new_value }) => `Set the limit to ${format(new_value)}.`}
    >
      {props.children}
    </ChangeDialog>
  );
}

function DeleteQuota({ quota: { entity, key } }: { quota: Quota }) {
  return (
    <ChangeDialog
      title="Delete the quota"
      action="Delete"
      path="quotas/delete"
      body={{ entity, key } satisfies Body<"/quotas/delete">}
      done={() => "Deleted the quota."}
    >
      <p>
        This removes the limit on {kindOf(key).name.toLowerCase()} for <b>{describe(entity)}</b>. A default quota may
        apply instead.
      </p>
    </ChangeDialog>
  );
}
