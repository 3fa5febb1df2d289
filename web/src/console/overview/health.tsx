import { count } from "../../text/format";
import type { Health, Problem } from "../api/schema";
import { ElectButton } from "../brokers/balancing";
import { HoldButton } from "../configs/hold";
import { printable } from "../printable";
import { Icon } from "../ui/icon";
import { Status, type Tone } from "../ui/status";

const STATUSES: Record<Health["status"], [Tone, string]> = {
  healthy: ["ok", "Healthy"],
  partly_checked: ["idle", "Partly checked"],
  degraded: ["bad", "Degraded"],
  failing: ["bad", "Failing"],
};

/** The status of the cluster, and separately that of its applications. */
export function HealthStatus({ status, applications_with_problems: troubled }: Health) {
  const [tone, name] = STATUSES[status];
  return (
    <>
      <Status tone={tone}>{name}</Status>{" "}
      {troubled > 0 && (
        <Status tone="bad">{count(troubled, "application needs", "applications need")} attention</Status>
      )}
    </>
  );
}

/** What applications cannot do now. */
export function Impact({ impact: [first, ...rest] }: Health) {
  if (!first) return null;
  return (
    <section class="callout problem" aria-label="Impact">
      <Icon name="bad" />
      <div>
        <b>{printable(first)}</b> {printable(rest.join(" "))}
      </div>
    </section>
  );
}

export function remedyButton(problem: Problem) {
  if (problem.kind === "expiring_records") return <HoldButton problem={problem} />;
  return problem.kind === "misplaced_leaders" && <ElectButton appearance="small" />;
}
