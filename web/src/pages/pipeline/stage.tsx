import type { StageProps } from "../../simulation/view";
import { Pipeline } from "./drawing";

export const historyQueries = [{ list: [{ kinds: ["txn.failed"] }], limit: 4 }];

export default function Stage({ view, highlight }: StageProps) {
  return <Pipeline state={view.state} t_us={view.t_us} highlight={highlight} passed={view} past={view.pastEvents} />;
}
