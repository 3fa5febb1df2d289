import { GroupPositions } from "../../closeups/group-positions";
import { Members } from "../../closeups/members";
import { PartitionLoad } from "../../closeups/partition-load";
import { WorkQueue } from "../../closeups/work-queue";
import { lookUp } from "../../cluster/entities";
import type { Id } from "../../contract";
import { ofKind, type PlaybackConfig, type StageProps, type View } from "../../simulation/view";

export const historyQueries = [
  { list: [{ kinds: ["consumer.positioned"], d: { why: "latest" } }], limit: 48 },
  { list: [{ kinds: ["fault.injected", "rebalance.finished"] }], limit: 40 },
] satisfies PlaybackConfig["historyQueries"];

const propsOf = ({ view, highlight }: StageProps) => ({
  state: view.state,
  t_us: view.t_us,
  highlight,
  passed: view,
  past: view.pastEvents,
});

/** Chooses a scenario's drawing: a share group, key skew, independent groups, or one group's assignment. */
export default function Stage(props: StageProps) {
  const { producers, groups } = props.view.state;
  if (groups.some(({ is_share }) => is_share)) return <WorkQueue {...propsOf(props)} />;
  const producer = producers.find(({ keys }) => keys.dist === "hot");
  const group = groups.find(({ topic }) => topic === producer?.topic);
  if (producer && group) return <PartitionLoad {...propsOf(props)} producer={producer} group={group} />;
  return groups.length > 1 ? <GroupPositions {...propsOf(props)} /> : <Assignment {...props} />;
}

export function Assignment(props: StageProps) {
  return (
    <div class="grows-down">
      <Members {...propsOf(props)} watched={affectedPartition(props.view)} />
    </div>
  );
}

/**
 * Returns a partition of the consumer that had the most recent fault. The close-up follows this partition as it moves
 * to another consumer.
 */
function affectedPartition({ state, pastEvents }: View): Id | undefined {
  const fault = ofKind(pastEvents, "fault.injected").findLast(({ d }) => d.target.startsWith("cons:"));
  const { group, member } = lookUp(state, fault?.d.target ?? "");
  if (!fault || !group || !member) return undefined;
  const move = ofKind(pastEvents, "rebalance.finished")
    .flatMap(({ seq, d }) => (seq > fault.seq && d.group === group.id ? d.moved : []))
    .find(({ from }) => from === member.id);
  // During a rebalance, the state does not record previous owners. Assume that the unowned partition with the largest
  // lag belonged to the stalled consumer.
  const [stalled] = group.offsets.filter(({ owner }) => owner === null).sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0));
  const partition = move?.partition ?? member.assigned[0] ?? stalled?.id;
  return partition === undefined ? undefined : `part:${group.topic}/${partition}`;
}
