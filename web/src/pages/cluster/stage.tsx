import { ClusterStage } from "../../cluster/stage";
import type { StageProps } from "../../frame/scene";

export default function Stage({ view, ink }: StageProps) {
  return <ClusterStage state={view.state} t_us={view.t_us} ink={ink} told={view.told} passed={view} hide={["unbuilt"]} />;
}
