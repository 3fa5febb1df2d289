import { ConsumerProgress } from "../../closeups/consumer-progress";
import type { StageProps } from "../../simulation/view";

export const historyQueries = [
  { list: [{ kinds: ["consumer.polled", "consumer.processed", "consumer.stopped"] }], limit: 64 },
];

export default function Stage({ view, highlight }: StageProps) {
  return (
    <ConsumerProgress state={view.state} t_us={view.t_us} highlight={highlight} past={view.pastEvents} passed={view} />
  );
}
