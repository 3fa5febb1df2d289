// The replication state of topics and partitions.

import { number } from "../../text/format";
import type { Partition, TopicRow } from "../api/schema";
import { Status } from "../ui/status";
import type { Column } from "../ui/table";

type Replication = Pick<Partition, "partition" | "state" | "leader" | "replicas" | "isr"> & {
  adding_replicas?: number[];
};

/** The label and the tone of each state, from the worst to the best. */
const STATES = {
  offline: ["Offline", "bad"],
  impaired: ["Impaired", "bad"],
  under_replicated: ["Under-replicated", "bad"],
  reassigning: ["Reassigning", "busy"],
  in_sync: ["In sync", "ok"],
} as const;

/** The state of a topic's worst partitions. */
export function TopicStatus(
  topic: Pick<TopicRow, "offline_partitions" | "impaired_partitions" | "under_replicated_partitions">,
) {
  const { offline_partitions: offline, impaired_partitions: impaired, under_replicated_partitions: lagging } = topic;
  if (offline > 0) return <Status tone="bad">{number(offline)} offline</Status>;
  if (impaired > 0) return <Status tone="bad">{number(impaired)} impaired</Status>;
  if (lagging > 0) return <Status tone="bad">{number(lagging)} under-replicated</Status>;
  return <Status tone="ok">In sync</Status>;
}

/** The columns for a partition's index, state, leader, replicas and ISR. */
export const REPLICATION_COLUMNS: Column<Replication>[] = [
  { name: "Partition", width: 92, cell: ({ partition }) => partition, sortBy: ({ partition }) => partition },
  {
    name: "Status",
    width: 152,
    cell: ({ state }) => <Status tone={STATES[state][1]}>{STATES[state][0]}</Status>,
    sortBy: ({ state, isr, replicas }) => Object.keys(STATES).indexOf(state) + isr.length / (replicas.length + 1),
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
