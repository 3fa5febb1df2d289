import type { DeletedTopic } from "../api/schema";
import { bytes, dateTime } from "../format";
import { nameColumn, numberColumn, textColumn } from "../ui/columns";
import { Section } from "../ui/page";
import { Status, WithCommands } from "../ui/status";
import { Table, type Column } from "../ui/table";

const STATES = {
  complete: { tone: "ok", label: "Complete" },
  uploading: { tone: "busy", label: "Uploading" },
  incomplete: { tone: "bad", label: "Incomplete" },
} as const;

const COLUMNS: Column<DeletedTopic>[] = [
  nameColumn("Topic", (topic) => topic.name),
  textColumn("ID", 230, (topic) => topic.id),
  textColumn("Deleted", 180, (topic) => dateTime(topic.deleted_at_ms)),
  numberColumn("Offsets", 110, (topic) => topic.offsets),
  numberColumn("Size", 100, (topic) => topic.size_bytes, bytes),
  {
    name: "Backup",
    width: 130,
    cell: ({ state, missing }) => (
      <span title={missing ? `The backup lacks ${missing}.` : undefined}>
        <Status tone={STATES[state].tone}>{STATES[state].label}</Status>
      </span>
    ),
  },
];

/** What `ottla backup deleted` shows. */
export function DeletedTopics({ topics }: { topics: DeletedTopic[] }) {
  if (topics.length === 0) return null;
  return (
    <Section title="Deleted topics">
      <Table name="Deleted topics" rows={topics} columns={COLUMNS} rowKey={(topic) => topic.id} />
      <p>
        <WithCommands text="To bring one back, run `ottla restore --topic TOPIC --topic-id ID`." />
      </p>
    </Section>
  );
}
