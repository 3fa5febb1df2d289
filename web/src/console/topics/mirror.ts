import type { ProblemKind } from "../api/schema";

const MIRROR_KINDS: ProblemKind[] = ["running_mirrors", "failing_mirrors", "stopped_mirrors"];

interface ProblemTree {
  kind: ProblemKind;
  effects: ProblemTree[];
}

/** Whether a mirror copies topics to this cluster. They are hidden until it is promoted, so no total counts them. */
export function isMirrorDestination(problems: ProblemTree[]): boolean {
  return problems.some(({ kind, effects }) => MIRROR_KINDS.includes(kind) || isMirrorDestination(effects));
}
