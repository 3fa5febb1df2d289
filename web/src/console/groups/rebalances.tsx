import { ago, dateTime, integer, timeSpan } from "../format";
import { sentence } from "../api/client";
import type { Group, TimelineEntry } from "../api/schema";
import { Name } from "../ui/name";
import { ProblemList } from "../ui/problem";
import { ScenarioLink } from "../ui/status";
import { Table, type Column } from "../ui/table";

/** The description of each trigger and, for a failure, the scenario that explains it. */
const TRIGGERS: Record<string, [text: string, scenario?: string]> = {
  member_joined: ["A member joined"],
  member_left: ["A member left"],
  poll_timeout: ["Poll timeout", "slow-consumer"],
  member_gone: ["A member left or timed out"],
  session_expired: ["A member's session expired", "consumer-crash"],
  sync_missed: ["A member did not sync in time", "rebalance-storm"],
  rebalance_missed: ["A member missed a rebalance", "rebalance-storm"],
  subscription_changed: ["A subscription changed"],
  pattern_resolved: ["A topic pattern was resolved"],
  topics_changed: ["The subscribed topics changed"],
  partitions_initialized: ["New partitions became ready"],
  offsets_reset: ["The offsets were reset"],
  assignor_changed: ["The assignor changed"],
  rack_changed: ["A member's rack changed"],
  member_changed: ["A member's process or tags changed"],
  config_changed: ["A group config changed"],
  leader_rejoined: ["The group leader rejoined"],
  static_member_replaced: ["A static member was replaced"],
  group_too_large: ["The group is too large"],
  records_lost: ["A partition may have lost records"],
  write_failed: ["Storing the group failed", "min-insync"],
  loaded: ["A coordinator loaded the group"],
};

const OBSERVED: Column<TimelineEntry>[] = [
  { name: "Time", width: 225, cell: ({ time_ms }) => dateTime(time_ms) },
  { name: "Cause", width: 300, cell: (entry) => <Cause {...entry} /> },
  { name: "Member", cell: ({ member_id }) => (member_id ? <Name name={member_id} /> : "—") },
  {
    name: "Members",
    width: 90,
    isNumeric: true,
    cell: (entry) => integer(entry.member_count),
    hint: "The number of members afterwards",
  },
];
const REPORTED: Column<TimelineEntry>[] = [
  ...OBSERVED,
  {
    name: "Duration",
    width: 105,
    isNumeric: true,
    cell: ({ duration_ms }) => (duration_ms === null ? "In progress" : timeSpan(duration_ms)),
  },
  {
    name: "Moved",
    width: 80,
    isNumeric: true,
    cell: (entry) => integer(entry.moved_partitions),
    hint: "Partitions that changed their owner",
  },
];

/** A group's recent rebalances with their causes, newest first. */
export function Rebalances({ group: { timeline, problems } }: { group: Group }) {
  const { entries, inferred_because } = timeline;
  return (
    <>
      {entries[0] && <p class="verdict">The last rebalance was {ago(entries[0].time_ms)}.</p>}
      <ProblemList problems={problems} isOwnPage />
      {!inferred_because && <p class="muted">The list starts when the group's current coordinator took over.</p>}
      {inferred_because && (
        <p class="callout">
          {sentence(inferred_because)} This timeline is inferred from periodic snapshots, so it can miss a short-lived
          member.
        </p>
      )}
      <Table
        name="Rebalances"
        rows={entries}
        columns={inferred_because ? OBSERVED : REPORTED}
        rowKey={(entry) => entries.indexOf(entry)}
        empty="No rebalance has been recorded."
      />
    </>
  );
}

function Cause({ trigger, member_id, leave_reason, poll_timeout }: TimelineEntry) {
  // A member can also time out during a rebalance that something else has started.
  const isTimeout = trigger !== "member_joined" && poll_timeout?.member_id === member_id;
  return (
    <span title={leave_reason ?? undefined}>
      <Trigger trigger={isTimeout ? "poll_timeout" : trigger} />
      {poll_timeout && !isTimeout && "; poll timeout"}
      {poll_timeout?.is_guess && " (a guess)"}
      {!poll_timeout && leave_reason && <span class="muted">: {leave_reason}</span>}
    </span>
  );
}

function Trigger({ trigger }: { trigger: string }) {
  const [text, scenario] = TRIGGERS[trigger] ?? [trigger];
  return scenario ? <ScenarioLink scenario={scenario}>{text}</ScenarioLink> : <>{text}</>;
}
