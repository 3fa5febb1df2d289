import { count } from "../../text/format";
import type { Body } from "../api/client";
import type { DeadLetterList, DeadLetterRow, DeadLetterStatus, Group, RedriveResult } from "../api/schema";
import { refresh, useApi } from "../api/use-api";
import { dateTime, integer } from "../format";
import { recordLink } from "../records/link";
import { queryParam, url, withQuery } from "../router";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { numberColumn, textColumn } from "../ui/columns";
import { QueryCheckbox } from "../ui/fields";
import { Loaded, Missing } from "../ui/loaded";
import { Name } from "../ui/name";
import { Empty } from "../ui/page";
import { Status, type Tone } from "../ui/status";
import { Table, type Column } from "../ui/table";

const STATUSES: Record<DeadLetterStatus, [Tone, string]> = {
  original: ["ok", "Original"],
  copy: ["ok", "Copy, no headers"],
  duplicate: ["idle", "Duplicate"],
  aborted: ["idle", "Aborted"],
  missing: ["bad", "Gone"],
  invalid: ["bad", "Invalid"],
  unreadable: ["bad", "Unreadable"],
};

const columns = (topic: string): Column<DeadLetterRow>[] => [
  {
    name: "Time",
    width: 210,
    cell: ({ partition, offset, timestamp_ms }) => (
      <a class="link" href={recordLink(topic, partition, offset)}>
        {dateTime(timestamp_ms)}
      </a>
    ),
  },
  { name: "Source", cell: (row) => <Source row={row} /> },
  { name: "Value", cell: (row) => row.value_text ?? "—" },
  numberColumn("Deliveries", 105, (row) => row.delivery_count, integer),
  textColumn("Reason", undefined, (row) => row.message),
  {
    name: "Record",
    width: 175,
    hint: "What is left to send back",
    cell: ({ status, is_handled }) => {
      const [tone, name] = is_handled ? (["idle", "Handled before"] as const) : STATUSES[status];
      return <Status tone={tone}>{name}</Status>;
    },
  },
];

/** The oldest dead letters of a share group. They are not polled, because each load reads their source records. */
export function DeadLetters({ group: { id } }: { group: Group }) {
  const all = Boolean(queryParam("all"));
  const resource = useApi<DeadLetterList>(withQuery(url`group/dead-letters?id=${id}`, { all }), null);
  if (resource.error?.status === 404)
    return (
      <Empty title="No dead-letter topic">
        <p>{resource.error.message}</p>
      </Empty>
    );
  return (
    <Loaded resource={resource}>
      {({ topic, items, has_more }) => (
        <>
          <div class="toolbar">
            <span>
              {has_more && "The oldest "}
              {count(items.length, "dead letter")} in{" "}
              <a class="link" href={url`topics/${topic}`}>
                {topic}
              </a>
            </span>
            <QueryCheckbox label="Include those that were handled before" param="all" />
            <span class="actions">
              <button type="button" class="button" onClick={refresh}>
                Reload
              </button>
              <ChangeButton isDisabled={items.length === 0} dialog={<RedriveDialog body={{ group: id, all }} />}>
                Send back
              </ChangeButton>
            </span>
          </div>
          <Table
            name="Dead letters"
            rows={items}
            columns={columns(topic)}
            rowKey={({ partition, offset }) => `${partition} ${offset}`}
            empty="No dead letters are waiting."
          />
        </>
      )}
    </Loaded>
  );
}

function Source({ row: { source, status } }: { row: DeadLetterRow }) {
  if (!source) return <>—</>;
  const { topic, partition, offset } = source;
  const href = status === "original" ? recordLink(topic, partition, offset) : undefined;
  return <Name name={`${topic}-${partition}@${offset}`} href={href} />;
}

function RedriveDialog({ body }: { body: Body<"/groups/redrive"> }) {
  return (
    <ChangeDialog<RedriveResult>
      title="Send the dead letters back"
      action="Send"
      path="groups/redrive"
      body={body}
      limits={({ dead_letters }) => ({ limit: dead_letters })}
      risk="Consumers process these records again, and they cannot be recalled."
      preview={({ preview }) => (
        <>
          <p>{preview?.summary.join(" ")}</p>
          <Missing reasons={preview?.warnings ?? []} />
        </>
      )}
      done={({ records }) => `Sent ${count(records, "record")} back.`}
    />
  );
}
