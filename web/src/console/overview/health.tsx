// Puts the results of the health checks into words.

import { capitalize, count, list, number } from "../../text/format";
import type { HealthCheck, Overview } from "../api/schema";
import { Icon } from "../ui/icon";
import { Problem, ScenarioLink, Status } from "../ui/status";

const MAX_SUBJECTS = 4;
const WORST_FIRST = ["failing", "degraded", "notice"];

/** What a failed check means for clients, by the check's name. */
const CONSEQUENCES: Record<string, string> = {
  connections: "Partitions led by such a broker may be unavailable, even if not shown as offline.",
  offline_partitions: "Offline partitions cannot be read or written.",
  min_isr: "Producers get NOT_ENOUGH_REPLICAS.",
  replication: "Another failure could interrupt clients.",
};

/** The overall result. The cluster is shown as healthy only if every check was able to run. */
export function HealthStatus({ overview: { status, warnings } }: { overview: Overview }) {
  if (status === "degraded" || status === "failing") return <Status tone="bad">{capitalize(status)}</Status>;
  return warnings.length > 0 ? <Status tone="idle">Partly checked</Status> : <Status tone="ok">Healthy</Status>;
}

/** The checks that found something, worst first, each with the scenario that explains it. */
export function Findings({ checks }: { checks: HealthCheck[] }) {
  const findings = WORST_FIRST.flatMap((status) => checks.filter((check) => check.status === status));
  if (findings.length === 0) return null;
  return (
    <section class="stack" aria-label="Problems">
      {findings.map((finding) =>
        finding.status === "notice" ? (
          <div class="callout">
            <Icon name="busy" />
            <div>
              {describe(finding)} {finding.next_step}
            </div>
            {finding.scenario && <ScenarioLink scenario={finding.scenario} />}
          </div>
        ) : (
          <Problem scenario={finding.scenario}>
            <b>{describe(finding)}</b> {CONSEQUENCES[finding.check]} {finding.next_step}
          </Problem>
        ),
      )}
    </section>
  );
}

function describe({ check, status, problem, subjects, subject_count }: HealthCheck): string {
  const [is, has] = subject_count === 1 ? ["is", "has"] : ["are", "have"];
  const partitions = count(subject_count, "partition");
  const rest = subject_count > MAX_SUBJECTS ? [`${number(subject_count - MAX_SUBJECTS)} more`] : [];
  const subjectList = list([...subjects.slice(0, MAX_SUBJECTS), ...rest]);
  const names = capitalize(subjectList);
  switch (check) {
    case "brokers":
    case "connections":
      return `${names} ${is} ${problem}.`;
    case "quorum":
      return status === "failing"
        ? "No active controller responds, so the leaders and ISRs shown may be out of date."
        : `${names} ${is} ${problem}.`;
    case "offline_partitions":
      return `${partitions} ${has} ${problem}.`;
    case "min_isr":
      return status === "notice"
        ? `min.insync.replicas is unknown for ${partitions}.`
        : `${partitions} ${has} ${problem}.`;
    case "replication":
    case "reassignments":
      return `${partitions} ${is} ${problem}.`;
    case "preferred_leaders":
      return `${partitions} ${is} not led by the preferred leader.`;
    default:
      // A subject may start with a topic name, which must keep its case.
      return `${subjectList}: ${problem}.`;
  }
}
