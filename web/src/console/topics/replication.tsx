// The replication state of topics and partitions.

import { number } from "../../text/format";
import type { Partition, TopicRow } from "../api/schema";
import { Status } from "../ui/status";
import type { Column } from "../ui/table";

type Replication = Pick<Partition, "partition" | "leader" | "replicas" | "isr"> & { adding_replicas?: number[] };

/** The state of a topic's worst partitions. */
export function TopicStatus(topic: Pick<TopicRow, "offline_partitions" | "under_replicated_partitions">) {
  const { offline_partitions: offline, under_replicated_partitions: underReplicated } = topic;
  if (offline > 0) return <Status tone="bad">{number(offline)} offline</Status>;
  if (underReplicated > 0) return <Status tone="bad">{number(underReplicated)} under-replicated</Status>;
  return <Status tone="ok">In sync</Status>;
}

/** The columns for a partition's index, state, leader, replicas and ISR. */
export const REPLICATION_COLUMNS: Column<Replication>[] = [
  { name: "Partition", width: 92, cell: ({ partition }) => partition, sortBy: ({ partition }) => partition },
  {
    name: "Status",
    width: 152,
    cell: (partition) => <PartitionStatus {...partition} />,
    sortBy: ({ leader, isr, replicas }) => (leader === null ? -1 : isr.length / replicas.length),
  },
  { name: "Leader", width: 76, cell: ({ leader }) => leader ?? "none", sortBy: ({ leader }) => leader },
  {
    name: "Replicas",
    width: 104,
    hint: "The first replica is the preferred leader.",
    cell: (partition) => <Replicas {...partition} />,
  },
  { name: "ISR", width: 84, hint: "The in-sync replicas", cell: ({ isr }) => isr.join(", ") || "none" },
];

function PartitionStatus({ leader, isr, replicas, adding_replicas: adding = [] }: Replication) {
  if (leader === null) return <Status tone="bad">Offline</Status>;
  if (isr.length < replicas.length - adding.length) return <Status tone="bad">Under-replicated</Status>;
  return adding.length > 0 ? <Status tone="busy">Reassigning</Status> : <Status tone="ok">In sync</Status>;
}

function Replicas({ leader, isr, replicas, adding_replicas: adding = [] }: Replication) {
  return (
    <span title={replicas.join(", ")}>
      {replicas.map((id) =>
        isr.includes(id) ? (
          <span class={id === leader ? "tag accent" : "tag"}>{id}</span>
        ) : adding.includes(id) ? (
          <span class="tag">+{id}</span>
        ) : (
          <s class="tag bad">{id}</s>
        ),
      )}
    </span>
  );
}
