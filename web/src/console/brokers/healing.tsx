// What self-healing recommends, or is about to do.

import { capitalize, count, list } from "../../text/format";
import type { HealingPlan, Move } from "../api/schema";
import { useApi } from "../api/use-api";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { textColumn } from "../ui/columns";
import { Section } from "../ui/page";
import { Problem } from "../ui/status";
import { MoveTable } from "./reassignments";

const REASON = textColumn<Move>("Reason", 300, ({ reason }) => reason);

const describe = ({ summary }: HealingPlan) =>
  summary.length > 0 ? `The plan is to ${list(summary)}.` : "There is nothing that can be healed.";

/** The plan. It is absent if the cluster needs nothing, and on Apache Kafka. */
export function Healing() {
  const plan = useApi<HealingPlan>("healing").data;
  if (!plan || plan.mode === "off" || (plan.summary.length + plan.obstacles.length === 0 && !plan.pause)) return null;
  return (
    <Section title="Self-healing">
      {plan.pause && <Problem>Self-healing waits: {plan.pause}.</Problem>}
      {plan.obstacles.map((obstacle) => (
        <Problem>{capitalize(obstacle)}.</Problem>
      ))}
      {plan.summary.length > 0 && (
        <div class="callout">
          <div>
            {describe(plan)} {plan.mode === "on" && "The controller applies it by itself."}
          </div>
          {plan.mode !== "on" && <HealButton />}
        </div>
      )}
      {plan.moves.length > 0 && <MoveTable name="Planned moves" moves={plan.moves} extraColumns={[REASON]} />}
    </Section>
  );
}

function HealButton() {
  const dialog = (
    <ChangeDialog<HealingPlan>
      title="Heal the cluster"
      action="Apply"
      path="healing/apply"
      body={{}}
      preview={(plan) => <p>{describe(plan)} The moves are throttled.</p>}
      done={({ moves }) => `Started ${count(moves.length, "move")}.`}
    />
  );
  return (
    <ChangeButton appearance="small" dialog={dialog}>
      Apply the plan
    </ChangeButton>
  );
}
