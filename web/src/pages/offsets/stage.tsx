import { Reading } from "../../closeups/reading";
import type { StageProps } from "../../frame/scene";

export const recall = [
  { list: [{ kinds: ["consumer.polled"] }], limit: 24 },
  { list: [{ kinds: ["commit.stored"] }], limit: 12 },
];

export default function Stage({ view, ink }: StageProps) {
  return <Reading state={view.state} t_us={view.t_us} ink={ink} past={view.recalled} passed={view} />;
}
