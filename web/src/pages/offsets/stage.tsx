import { Reading } from "../../closeups/reading";
import type { StageProps } from "../../frame/scene";

export const recall = [{ list: [{ kinds: ["consumer.polled", "consumer.processed", "consumer.stopped"] }], limit: 64 }];

export default function Stage({ view, ink }: StageProps) {
  return <Reading state={view.state} t_us={view.t_us} ink={ink} past={view.recalled} passed={view} />;
}
