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
  unresponsive: ["Not responding", "bad"],
  unknown: ["Unknown", "idle"],
  under_replicated: ["Under-replicated", "bad"],
  reassigning: ["Reassigning", "busy"],
  in_sync: ["In sync", "ok"],
} as const;

/** The states that a topic counts, from the worst. */
const FAULTS = ["offline", "impaired", "unresponsive", "under_replicated"] as const;
type PartitionCounts = Pick<TopicRow, `${(typeof FAULTS)[number]}_partitions` | "is_stale">;

/** The faults that a topic has, from the worst. A stale ISR does not show whether a replica is behind. */
const faultsOf = (topic: PartitionCounts) =>
  FAULTS.filter((state) => topic[`${state}_partitions`] > 0 && !(topic.is_stale && state === "under_replicated"));

/** The state of a topic's worst partitions. */
export function TopicStatus(topic: PartitionCounts) {
  const [worst] = faultsOf(topic);
  if (!worst) return <PartitionStatus state={topic.is_stale ? "unknown" : "in_sync"} />;
  return (
    <Status tone="bad">
      {number(topic[`${worst}_partitions`])} {STATES[worst][0].toLowerCase()}
    </Status>
  );
}

/** Ranks a topic by its worst partitions. A topic without a known fault has 0. */
export function severity(topic: PartitionCounts): number {
  const [worst] = faultsOf(topic);
  return worst ? FAULTS.length - FAULTS.indexOf(worst) : 0;
}

/** The columns for a partition's index, state, leader, replicas and ISR. Stale metadata is named as such. */
export const replicationColumns = ({ is_stale }: Pick<TopicRow, "is_stale">): Column<Replication>[] => [
  { name: "Partition", width: 92, cell: ({ partition }) => partition, sortBy: ({ partition }) => partition },
  {
    name: "Status",
    width: 152,
    cell: ({ state }) => <PartitionStatus state={state} />,
    sortBy: ({ state, isr, replicas }) => Object.keys(STATES).indexOf(state) + isr.length / (replicas.length + 1),
  },
  {
    ...(is_stale ? { name: "Last known leader", width: 136 } : { name: "Leader", width: 76 }),
    cell: ({ leader }) => leader ?? "none",
    sortBy: ({ leader }) => leader,
  },
  {
    name: "Replicas",
    width: 104,
    hint: "The first replica is the preferred leader.",
    cell: (partition) => (is_stale ? partition.replicas.join(", ") : <Replicas {...partition} />),
  },
  {
    ...(is_stale ? { name: "Last known ISR", width: 120 } : { name: "ISR", width: 84 }),
    hint: "The in-sync replicas",
    cell: ({ isr }) => isr.join(", ") || "none",
  },
];

function PartitionStatus({ state }: Pick<Partition, "state">) {
  const [label, tone] = STATES[state];
  return <Status tone={tone}>{label}</Status>;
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
