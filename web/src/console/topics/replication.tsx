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
  under_replicated: ["Under-replicated", "bad"],
  reassigning: ["Reassigning", "busy"],
  in_sync: ["In sync", "ok"],
} as const;

/** The states that a topic counts, from the worst. */
const FAULTS = ["offline", "impaired", "unresponsive", "under_replicated"] as const;
type PartitionCounts = Pick<TopicRow, `${(typeof FAULTS)[number]}_partitions`>;

/** The state of a topic's worst partitions. */
export function TopicStatus(topic: PartitionCounts) {
  const worst = FAULTS.find((state) => topic[`${state}_partitions`] > 0);
  if (!worst) return <Status tone="ok">In sync</Status>;
  return (
    <Status tone="bad">
      {number(topic[`${worst}_partitions`])} {STATES[worst][0].toLowerCase()}
    </Status>
  );
}

/** Ranks a topic by its worst partitions. A healthy topic has 0. */
export const severity = (topic: PartitionCounts) =>
  FAULTS.toReversed().findLastIndex((state) => topic[`${state}_partitions`] > 0) + 1;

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
