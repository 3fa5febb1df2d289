import { count } from "../../text/format";
import type { Health, Problem } from "../api/schema";
import { ElectButton } from "../brokers/balancing";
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

export const remedyButton = ({ kind }: Problem) => kind === "misplaced_leaders" && <ElectButton appearance="small" />;
