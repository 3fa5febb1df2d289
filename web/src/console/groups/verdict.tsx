import type { GroupRow } from "../api/schema";
import { integer } from "../format";
import { Status, type Tone } from "../ui/status";

/** A verdict is only an observation. The node's list of problems says which of them need action. */
const VERDICTS: Record<string, [Tone, string]> = {
  caught_up: ["ok", "Caught up"],
  catching_up: ["ok", "Keeping up"],
  rebalancing: ["busy", "Rebalancing"],
  open_transaction: ["busy", "Open transaction"],
  no_members: ["idle", "No members"],
  unknown: ["busy", "Unknown"],
  partition_offline: ["busy", "Partition offline"],
  offset_beyond_end: ["busy", "Offset beyond end"],
  no_owner: ["busy", "No owner"],
  records_deleted: ["busy", "Records deleted"],
  not_fetching: ["busy", "Not fetching"],
  not_committing: ["busy", "Not committing"],
  stuck_at_offset: ["busy", "Stuck at an offset"],
  stalled: ["busy", "Stalled"],
  slower_than_producers: ["busy", "Falling behind"],
  no_start_offset: ["idle", "Not started"],
  slow_record: ["busy", "Slow record"],
  record_failing: ["busy", "Failing record"],
  window_full: ["busy", "Window full"],
  dead_letters_failing: ["busy", "Dead letters failing"],
};

/** Returns the tone and the name of a verdict. `verdict` is null until the group has been observed for long enough. */
export const describeVerdict = (verdict: string | null): [Tone, string] =>
  verdict === null ? ["busy", "Observing"] : (VERDICTS[verdict] ?? ["busy", verdict]);

/** The reason for the lag of a partition. */
export function Verdict({ verdict, hasProblem }: { verdict: string | null; hasProblem?: boolean }) {
  const [tone, name] = describeVerdict(verdict);
  return <Status tone={hasProblem ? "bad" : tone}>{name}</Status>;
}

/** What needs action in a group, or else the reason for its largest lag. */
export function GroupVerdict({ group: { problem, verdict, topics } }: { group: GroupRow }) {
  if (problem) return <Status tone="bad">{problem}</Status>;
  return topics.length > 0 ? <Verdict verdict={verdict} /> : <Status tone="idle">No offsets</Status>;
}

/** Sorts the groups that need action first and those without members last, each by their lag. */
export function byUrgency(groups: GroupRow[]): GroupRow[] {
  const rank = ({ problem, member_count }: GroupRow) => (problem ? 0 : member_count > 0 ? 1 : 2);
  return groups.toSorted((a, b) => rank(a) - rank(b) || b.lag_records_at_least - a.lag_records_at_least);
}

/** Formats a group's lag in records, as a lower bound if the lag of some partitions is unknown. */
export const totalLag = ({ lag_records, lag_records_at_least }: GroupRow) =>
  lag_records === null && lag_records_at_least > 0 ? `≥ ${integer(lag_records_at_least)}` : integer(lag_records);
