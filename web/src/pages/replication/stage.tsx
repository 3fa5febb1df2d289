import { Replicas } from "../../closeups/replicas";
import type { StageProps } from "../../frame/scene";

export default function Stage({ view, ink }: StageProps) {
  return <Replicas state={view.state} t_us={view.t_us} ink={ink} passed={view} />;
}
