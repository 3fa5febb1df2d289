import { ClusterStage } from "../../cluster/stage";
import type { StageProps } from "../../simulation/view";

export default function Stage({ view, highlight }: StageProps) {
  return (
    <ClusterStage state={view.state} t_us={view.t_us} highlight={highlight} tracked={view.tracked} passed={view} />
  );
}
