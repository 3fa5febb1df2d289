// Simplified versions of the scenes' drawings, for the guide's figures.

import { Members as MemberRows } from "../closeups/members";
import { ConsumerProgress } from "../closeups/consumer-progress";
import { Replicas } from "../closeups/replicas";
import { ClusterStage } from "../cluster/stage";
import type { State } from "../contract";
import { Pipeline as PipelineDrawing } from "../pages/pipeline/drawing";
import { duration } from "../text/format";
import { ofKind } from "../simulation/view";
import type { DrawingProps } from "./figure";
import type { Moment } from "./script";

const only = (state: State, partition: number): State => ({
  ...state,
  topics: state.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.filter(({ id }) => id === partition),
  })),
});

export const replicasOf =
  (partition: number, { hasController = false } = {}) =>
  ({ moment, highlight }: DrawingProps) => (
    <Replicas
      state={only(moment.state, partition)}
      t_us={moment.t_us}
      passed={moment}
      highlight={highlight}
      hide={hasController ? [] : ["controlRoles"]}
    />
  );

/** Draws the replicas, the controller, and a stopwatch that runs from the leader's crash to the election. */
export function failoverOf(partition: number) {
  const PartitionReplicas = replicasOf(partition, { hasController: true });
  return ({ moment, highlight }: DrawingProps) => {
    const outage = lastOutage(moment, partition);
    return (
      <>
        <PartitionReplicas moment={moment} highlight={highlight} />
        <p class={outage?.isOver ? "stopwatch" : "stopwatch bad"}>
          {outage && `P${partition} ${outage.isOver ? "was" : "has been"} unavailable for ${duration(outage.us)}`}
        </p>
      </>
    );
  };
}

/** Measures the time since the leader crashed, or from the previous leader's crash to the election. */
function lastOutage({ pastEvents, t_us, partition }: Moment, id: number) {
  const crashOf = (broker: number | null, before = Infinity) => {
    const latest = ofKind(pastEvents, "fault.injected", "fault.cleared").findLast(
      ({ d, seq }) => d.target === `broker:${broker}` && seq < before,
    );
    return latest?.kind === "fault.injected" && latest.d.fault === "crash" && latest;
  };
  const ongoing = crashOf(partition(id).leader);
  if (ongoing) return { us: t_us - ongoing.t_us, isOver: false };
  const election = ofKind(pastEvents, "leader.elected").findLast(({ d }) => d.part === `orders/${id}`);
  const past = election?.d.to === partition(id).leader && crashOf(election.d.from, election.seq);
  return past ? { us: election.t_us - past.t_us, isOver: true } : null;
}

export const offsetsOf =
  (partition: number, { isLogOnly = false } = {}) =>
  ({ moment, highlight }: DrawingProps) => (
    <ConsumerProgress
      state={only(moment.state, partition)}
      t_us={moment.t_us}
      passed={moment}
      highlight={highlight}
      past={moment.pastEvents}
      isLogOnly={isLogOnly}
    />
  );

export const Members = ({ moment, highlight }: DrawingProps) => (
  <MemberRows state={moment.state} t_us={moment.t_us} passed={moment} highlight={highlight} hide={["progress"]} />
);

export const Pipeline = ({ moment, highlight }: DrawingProps) => (
  <PipelineDrawing state={moment.state} t_us={moment.t_us} passed={moment} highlight={highlight} />
);

export function Cluster({ moment, highlight }: DrawingProps) {
  const tracked = moment.pastEvents.filter(({ recs }) => recs.some((rec) => highlight === `rec:${rec}`));
  return (
    <ClusterStage state={moment.state} t_us={moment.t_us} highlight={highlight} tracked={tracked} passed={moment} />
  );
}
