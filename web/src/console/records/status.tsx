import type { Consumption, RecordGroup, RecordPresence, RecordStatus } from "../api/schema";
import { useApi } from "../api/use-api";
import { integer } from "../format";
import { url } from "../router";
import { nameColumn } from "../ui/columns";
import { Loaded } from "../ui/loaded";
import { Section } from "../ui/page";
import { Status, type Tone } from "../ui/status";
import { Table, type Column } from "../ui/table";

const POLL_MS = 5000;

const PRESENCE: Record<RecordPresence, [Tone, string]> = {
  stored: ["ok", "has it"],
  remote: ["ok", "has it in remote storage"],
  unknown: ["bad", "is out of sync, and may not have it"],
};
const CONSUMPTION: Record<Consumption, [Tone, string]> = {
  passed: ["ok", "Yes"],
  not_passed: ["busy", "Not yet"],
  undecided: ["busy", "Unknown: it may be acknowledged"],
  unknown: ["bad", "Unknown"],
};

const COLUMNS: Column<RecordGroup>[] = [
  nameColumn(
    "Group",
    (row) => row.group,
    (id) => url`groups/${id}`,
  ),
  { name: "Type", width: 100, cell: (row) => row.group_type },
  {
    name: "Committed past it",
    width: 290,
    cell: ({ consumption }) => <Status tone={CONSUMPTION[consumption][0]}>{CONSUMPTION[consumption][1]}</Status>,
    sortBy: (row) => row.consumption,
  },
  {
    name: "Offset",
    width: 130,
    isNumeric: true,
    cell: (row) => integer(row.offset),
    hint: "The committed offset, or a share group's start offset",
  },
];

/** Which replicas have a record, and which groups have committed past it. */
export function ReplicasAndGroups({ topic, partition, offset }: { topic: string; partition: number; offset: string }) {
  const path = url`record/status?topic=${topic}&partition=${partition}&offset=${offset}`;
  return (
    <Loaded resource={useApi<RecordStatus>(path, POLL_MS)}>
      {({ replicas, groups }) => (
        <>
          <Section title="Replicas">
            <div class="toolbar">
              {replicas?.map(({ broker, is_leader, presence }) => (
                <Status tone={PRESENCE[presence][0]}>
                  Broker {broker} {is_leader && "(leader) "}
                  {PRESENCE[presence][1]}
                </Status>
              )) ?? "Unknown"}
            </div>
          </Section>
          <Section title="Consumer groups" aside="A group that is past the record has processed or skipped it">
            <Table
              name="Consumer groups"
              rows={groups}
              rowKey={(row) => row.group}
              columns={COLUMNS}
              sort="Group"
              empty="No group that consumes this partition was found."
            />
          </Section>
        </>
      )}
    </Loaded>
  );
}
