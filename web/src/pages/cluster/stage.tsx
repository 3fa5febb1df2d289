import type { HiddenPart } from "../../cluster/layout";
import { ClusterStage } from "../../cluster/stage";
import { route } from "../../shell/route";
import { ofKind, type StageProps, type View } from "../../simulation/view";

/** The steps of Kafka 101 that explain parts of the drawing. */
const INTRODUCTIONS: [step: string, parts: HiddenPart[]][] = [
  ["visible", ["acks", "isr", "hw"]],
  ["end", ["lag"]],
];

export default function Stage({ view, highlight }: StageProps) {
  const { state, t_us, tracked } = view;
  const hide = route.slug === "kafka-101" ? unexplained(view) : [];
  return <ClusterStage state={state} t_us={t_us} highlight={highlight} tracked={tracked} passed={view} hide={hide} />;
}

/**
 * Returns the parts that Kafka 101 has not introduced yet. All parts appear when it ends, and after a fault, whose
 * narration can mention any of them.
 */
function unexplained({ state, pastEvents }: View): HiddenPart[] {
  if (state.ending || ofKind(pastEvents, "fault.injected").length > 0) return [];
  const reached = ofKind(pastEvents, "scenario.step").map(({ d }) => d.id);
  return INTRODUCTIONS.flatMap(([step, parts]) => (reached.includes(step) ? [] : parts)).concat("controlRoles", "leo");
}
