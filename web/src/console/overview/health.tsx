// Puts the results of the health checks and the problems of groups into words.

import { capitalize, count, list, number } from "../../text/format";
import type { GroupRow, HealthCheck, Overview } from "../api/schema";
import { ElectButton } from "../brokers/balancing";
import { byUrgency, describeVerdict } from "../groups/verdict";
import { url } from "../router";
import { Icon } from "../ui/icon";
import { Problem, ScenarioLink, Status, WithCommands } from "../ui/status";

const MAX_SUBJECTS = 4;
const MAX_GROUPS = 3;

/** What a failed check means for clients, by the check's name. */
const CONSEQUENCES: Record<string, string> = {
  connections: "Partitions led by such a broker may be unavailable, even if not shown as offline.",
  offline_partitions: "Offline partitions cannot be read or written.",
  min_isr: "Producers get NOT_ENOUGH_REPLICAS.",
  replication: "Another failure could interrupt clients.",
};

/** These checks come first, because the other failures usually follow from them. */
const CAUSES = ["brokers", "connections", "quorum"];

/** The overall result. The cluster is shown as healthy only if every check was able to run. */
export function HealthStatus({ overview: { status, warnings }, groups }: { overview: Overview; groups: GroupRow[] }) {
  const troubled = groups.filter(({ problem }) => problem).length;
  if (status === "degraded" || status === "failing") return <Status tone="bad">{capitalize(status)}</Status>;
  if (troubled > 0) return <Status tone="bad">{count(troubled, "group needs", "groups need")} attention</Status>;
  return warnings.length > 0 ? <Status tone="idle">Partly checked</Status> : <Status tone="ok">Healthy</Status>;
}

/** What needs action: missing nodes, other failed checks, groups that do not keep up, and then notices. */
export function Findings({ checks, groups }: { checks: HealthCheck[]; groups: GroupRow[] }) {
  const withStatus = (status: HealthCheck["status"]) => checks.filter((check) => check.status === status);
  const isCause = ({ check }: HealthCheck) => Number(CAUSES.includes(check));
  const failed = [...withStatus("failing"), ...withStatus("degraded")].sort((a, b) => isCause(b) - isCause(a));
  const troubled = byUrgency(groups.filter(({ problem }) => problem));
  if (troubled.length === 0 && checks.every(({ status }) => status === "ok")) return null;
  return (
    <section class="stack" aria-label="Problems">
      {failed.map((check) => (
        <Problem>
          <b>{describe(check)}</b> {CONSEQUENCES[check.check]} <WithCommands text={check.next_step} />{" "}
          <CauseLink {...check} /> · <ScenarioLink scenario={check.scenario}>Learn more</ScenarioLink>
        </Problem>
      ))}
      {troubled.slice(0, MAX_GROUPS).map((group) => (
        <GroupProblem {...group} />
      ))}
      {troubled.length > MAX_GROUPS && (
        <a class="link" href="groups?unhealthy=true">
          All {number(troubled.length)} groups with problems
        </a>
      )}
      {withStatus("notice").map((check) => (
        <div class="callout">
          <Icon name="busy" />
          <div>
            {describe(check)} <WithCommands text={check.next_step} /> <CauseLink {...check} />
          </div>
          {check.check === "preferred_leaders" && <ElectButton appearance="small" />}
        </div>
      ))}
    </section>
  );
}

function GroupProblem({ id, problem }: GroupRow) {
  return (
    problem && (
      <Problem>
        <b>
          Group {id}: {describeVerdict(problem.verdict)[1].toLowerCase()}.
        </b>{" "}
        {problem.cause} <WithCommands text={problem.advice} />{" "}
        <a class="link" href={url`groups/${id}`}>
          Open {id}
        </a>
      </Problem>
    )
  );
}

/** Links to the page that shows the subjects of a check. */
function CauseLink(check: HealthCheck) {
  const [href, text] = causeOf(check);
  return (
    <a class="link" href={href}>
      {text}
    </a>
  );
}

function causeOf({ check, subjects: [first = ""], subject_count }: HealthCheck): [href: string, text: string] {
  // A subject is a partition, a broker, or something on a broker.
  const topic = /^([\w.-]+)-\d+(?: on |$)/.exec(first)?.[1];
  const broker = /\bbroker (\d+)/.exec(first)?.[1];
  if (["preferred_leaders", "reassignments", "settings"].includes(check)) return ["brokers", "Open the brokers"];
  if (check.startsWith("healing")) return ["brokers", "Open the plan"];
  if (check === "redundancy") return ["topics?internal=true", "Open the topics"];
  if (topic && subject_count === 1) return [url`topics/${topic}/partitions`, `Open ${topic}`];
  if (topic) return ["topics?unhealthy=true&internal=true", "Open the affected topics"];
  if (broker && subject_count === 1) return [`brokers/${broker}`, `Open broker ${broker}`];
  return ["brokers", check === "quorum" ? "Open the quorum" : "Open the brokers"];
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
    case "maintenance":
    case "removals":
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
    case "redundancy":
      return `${subject_count === 1 ? "The topic" : "The topics"} ${subjectList} ${problem}.`;
    case "healing":
      return `It is ${problem} to ${subjectList}.`;
    default:
      // A subject may start with a topic name, which must keep its case.
      return `${subjectList}: ${problem}.`;
  }
}
