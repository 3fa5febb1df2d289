// The drawings of the scenes, cut down to what a figure is about.

import { Members as MemberRows } from "../closeups/members";
import { Reading } from "../closeups/reading";
import { Replicas } from "../closeups/replicas";
import { ClusterStage } from "../cluster/stage";
import type { State } from "../contract";
import { duration } from "../words/format";
import { lastOf, ofKind } from "../world/view";
import type { DrawingProps } from "./figure";

const only = (state: State, partition: number): State => ({
  ...state,
  topics: state.topics.map((topic) => ({ ...topic, partitions: topic.partitions.filter(({ id }) => id === partition) })),
});

export const replicasOf =
  (partition: number, { hasController = false } = {}) =>
  ({ moment, ink }: DrawingProps) => (
    <Replicas
      state={only(moment.state, partition)}
      t_us={moment.t_us}
      passed={moment}
      ink={ink}
      hide={hasController ? ["producers"] : ["producers", "deciders"]}
    />
  );

/** The copies with their controller, and a stopwatch that runs from the leader's crash to the election. */
export function failoverOf(partition: number) {
  const Copies = replicasOf(partition, { hasController: true });
  return ({ moment, ink }: DrawingProps) => {
    const fault = lastOf(moment.recalled, "fault.injected");
    const election = ofKind(moment.recalled, "leader.elected").find(
      ({ seq, d }) => fault && seq > fault.seq && d.part === `orders/${partition}`,
    );
    return (
      <>
        <Copies moment={moment} ink={ink} />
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
  ({ moment, ink }: DrawingProps) => (
    <Reading
      state={only(moment.state, partition)}
      t_us={moment.t_us}
      passed={moment}
      ink={ink}
      past={moment.recalled}
      isLogOnly={isLogOnly}
    />
  );

export const Members = ({ moment, ink }: DrawingProps) => (
  <MemberRows state={moment.state} t_us={moment.t_us} passed={moment} ink={ink} hide={["progress"]} />
);

export function Cluster({ moment: { state, t_us, recalled }, ink }: DrawingProps) {
  const told = recalled.filter(({ recs }) => recs.some((rec) => ink === `rec:${rec}`));
  return <ClusterStage state={state} t_us={t_us} ink={ink} told={told} hide={["deciders", "unbuilt"]} />;
}
