import type { LagFinding } from "../api/schema";

/**
 * Returns the finding that speaks for the whole group: the one with the largest lag, but a group is only keeping up if
 * all its partitions are.
 */
export function mainFinding<Finding extends Pick<LagFinding, "verdict">>(findings: Finding[]): Finding | undefined {
  return findings.find(({ verdict }) => verdict !== "catching_up") ?? findings[0];
}
