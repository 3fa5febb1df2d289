import { Replicas } from "../../closeups/replicas";
import type { StageProps } from "../../simulation/view";

export const historyQueries = [
  { list: [{ kinds: ["producer.request"] }], limit: 1 },
  { list: [{ kinds: ["log.deduplicated"] }], limit: 1 },
];

export default function Stage({ view, highlight, hasUnsafeReader }: StageProps & { hasUnsafeReader?: boolean }) {
  return (
    <Replicas
      state={view.state}
      t_us={view.t_us}
      highlight={highlight}
      passed={view}
      past={view.pastEvents}
      hasUnsafeReader={hasUnsafeReader}
    />
  );
}
