import { Replicas } from "../../closeups/replicas";
import type { StageProps } from "../../frame/scene";

export default function Stage({ view, ink, hasUnsafeReader }: StageProps & { hasUnsafeReader?: boolean }) {
  return <Replicas state={view.state} t_us={view.t_us} ink={ink} passed={view} past={view.recalled} hasUnsafeReader={hasUnsafeReader} />;
}
