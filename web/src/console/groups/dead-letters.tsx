import { useState } from "preact/hooks";
import { count } from "../../text/format";
import type { Body } from "../api/client";
import type { DeadLetterList, DeadLetterRow, DeadLetterStatus, Group, RedriveResult } from "../api/schema";
import { refresh, useApi } from "../api/use-api";
import { dateTime, integer } from "../format";
import { recordLink } from "../records/link";
import { queryParam, setQuery, url, withQuery } from "../router";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { numberColumn, textColumn } from "../ui/columns";
import { QueryCheckbox, TextField } from "../ui/fields";
import { Loaded, Missing } from "../ui/loaded";
import { Name } from "../ui/name";
import { Empty } from "../ui/page";
import { Status, type Tone } from "../ui/status";
import { Table, type Column } from "../ui/table";

const STATUSES: Record<DeadLetterStatus, [Tone, string]> = {
  original: ["ok", "Original"],
  copy: ["ok", "Copy"],
  duplicate: ["idle", "Duplicate"],
  aborted: ["idle", "Aborted"],
  missing: ["bad", "Gone"],
  invalid: ["bad", "Invalid"],
  no_origin: ["bad", "No origin"],
  unreadable: ["bad", "Unreadable"],
};

type Redrive = Body<"/groups/redrive">;

const columns = (redrive: Redrive & { topic: string }): Column<DeadLetterRow>[] => [
  {
    name: "Time",
    width: 210,
    cell: ({ partition, offset, timestamp_ms }) => (
      <a class="link" href={recordLink(redrive.topic, partition, offset)}>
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
  {
    name: "Actions",
    width: 90,
    isNumeric: true,
    cell: ({ partition, offset }) => {
      const letter = `${redrive.topic}-${partition}@${offset}`;
      return (
        <ChangeButton
          appearance="small"
          label={`Send ${letter}`}
          dialog={<RedriveDialog body={{ ...redrive, letter }} />}
        >
          Send
        </ChangeButton>
      );
    },
  },
];

/** The dead letters of a group. Those of an application can be in any topic, so the user may have to name it. */
export function DeadLetters({ group }: { group: Group }) {
  return (
    <>
      {group.group_type !== "share" && <TopicForm />}
      <OldestDeadLetters id={group.id} />
    </>
  );
}

/** Sets the query parameter `topic` only on submission, because each value starts a scan. */
function TopicForm() {
  const [topic, setTopic] = useState(queryParam("topic"));
  const show = (event: Event) => {
    event.preventDefault();
    setQuery({ topic: topic.trim() || null });
  };

  return (
    <form class="toolbar" onSubmit={show}>
      <TextField label="Dead-letter topic" placeholder="TOPIC-dlt or TOPIC.DLT" value={topic} onChange={setTopic} />
      <button class="button">Show</button>
    </form>
  );
}

/** They are not polled, because each load reads their source records. */
function OldestDeadLetters({ id }: { id: string }) {
  const all = Boolean(queryParam("all"));
  const query = { topic: queryParam("topic") || null, all };
  const resource = useApi<DeadLetterList>(withQuery(url`group/dead-letters?id=${id}`, query), null);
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
              <ChangeButton isDisabled={items.length === 0} dialog={<RedriveDialog body={{ group: id, topic, all }} />}>
                Send back
              </ChangeButton>
            </span>
          </div>
          <Table
            name="Dead letters"
            rows={items}
            columns={columns({ group: id, topic, all })}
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
  if (offset === null || offset === undefined) return <Name name={`${topic}-${partition}`} />;

  const href = status === "original" ? recordLink(topic, partition, offset) : undefined;
  return <Name name={`${topic}-${partition}@${offset}`} href={href} />;
}

function RedriveDialog({ body }: { body: Redrive }) {
  return (
    <ChangeDialog<RedriveResult>
      title={body.letter ? "Send the dead letter back" : "Send the dead letters back"}
      action="Send"
      path="groups/redrive"
      body={body}
      risk="Consumers process these records again, and they cannot be recalled."
      preview={({ preview, oldest, dead_letters }) => (
        <>
          <p>{preview.summary.join(" ")}</p>
          <ul aria-label="Dead letters to handle">
            {oldest.map((row) => (
              <li>
                <Source row={row} /> {row.value_text}
              </li>
            ))}
            {dead_letters > oldest.length && <li>and {integer(dead_letters - oldest.length)} more</li>}
          </ul>
          <Missing reasons={preview.warnings} />
        </>
      )}
      done={({ records }) => `Sent ${count(records, "record")} back.`}
    />
  );
}
