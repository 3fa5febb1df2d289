import type { GroupRow } from "../api/schema";
import { integer } from "../format";
import { Status, type Tone } from "../ui/status";

const VERDICTS: Record<string, [Tone, string]> = {
  caught_up: ["ok", "Caught up"],
  catching_up: ["ok", "Keeping up"],
  rebalancing: ["busy", "Rebalancing"],
  open_transaction: ["busy", "Open transaction"],
  no_members: ["idle", "No members"],
  unknown: ["bad", "Unknown"],
  partition_offline: ["bad", "Partition offline"],
  offset_beyond_end: ["bad", "Offset beyond end"],
  no_owner: ["bad", "No owner"],
  records_deleted: ["bad", "Records deleted"],
  not_fetching: ["bad", "Not fetching"],
  not_committing: ["bad", "Not committing"],
  stuck_at_offset: ["bad", "Stuck at an offset"],
  stalled: ["bad", "Stalled"],
  slower_than_producers: ["bad", "Falling behind"],
};

/** Returns the tone and the name of a verdict. `verdict` is null until the group has been observed for long enough. */
export const describeVerdict = (verdict: string | null): [Tone, string] =>
  verdict === null ? ["busy", "Observing"] : (VERDICTS[verdict] ?? ["bad", verdict]);

/** The reason for the lag of a partition. */
export function Verdict({ verdict }: { verdict: string | null }) {
  const [tone, name] = describeVerdict(verdict);
  return <Status tone={tone}>{name}</Status>;
}

/** The reason for the lag of a group. */
export const GroupVerdict = ({ group }: { group: GroupRow }) =>
  group.topics.length > 0 ? <Verdict verdict={group.verdict} /> : <Status tone="idle">No offsets</Status>;

/** Formats a group's lag in records, as a lower bound if the lag of some partitions is unknown. */
export const totalLag = ({ lag_records, lag_records_at_least }: GroupRow) =>
  lag_records === null && lag_records_at_least > 0 ? `≥ ${integer(lag_records_at_least)}` : integer(lag_records);
