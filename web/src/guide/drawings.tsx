// Simplified versions of the scenes' drawings, for the guide's figures.

import { Members as MemberRows } from "../closeups/members";
import { ConsumerProgress } from "../closeups/consumer-progress";
import { Replicas } from "../closeups/replicas";
import { ClusterStage } from "../cluster/stage";
import type { State } from "../contract";
import { Pipeline as PipelineDrawing } from "../pages/pipeline/drawing";
import { duration } from "../text/format";
import { lastOf, ofKind } from "../simulation/view";
import type { DrawingProps } from "./figure";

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
    const fault = lastOf(moment.pastEvents, "fault.injected");
    const election = ofKind(moment.pastEvents, "leader.elected").find(
      ({ seq, d }) => fault && seq > fault.seq && d.part === `orders/${partition}`,
    );
    return (
      <>
        <PartitionReplicas moment={moment} highlight={highlight} />
        <p class={election ? "stopwatch" : "stopwatch bad"}>
          {fault?.d.fault === "crash" &&
            `P${partition} ${election ? "was" : "has been"} unavailable for ${duration((election ?? moment).t_us - fault.t_us)}`}
        </p>
      </>
    );
  };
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
