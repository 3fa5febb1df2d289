// The changes that take a broker out of service.

import { capitalize, count } from "../../text/format";
import type { BrokerSummary, Maintenance, RemovalStep } from "../api/schema";
import { bytes } from "../format";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { Problem } from "../ui/status";

/** Begins the maintenance of a broker, or ends it. */
export function MaintenanceButton({ id, restriction }: BrokerSummary) {
  const isEnding = restriction === "maintenance";
  const action = isEnding ? "End maintenance" : "Begin maintenance";
  const dialog = (
    <ChangeDialog<Maintenance>
      title={`${action} of broker ${id}`}
      action={action}
      path="brokers/maintenance"
      body={{ broker: id, is_active: !isEnding }}
      preview={({ leaders }) => (
        <p>
          {isEnding
            ? "The broker gets its leaderships back once it is in sync."
            : `Other brokers will lead its ${count(leaders, "partition")}. No data is copied.`}
        </p>
      )}
      done={() => `Broker ${id} ${isEnding ? "has left" : "is in"} maintenance.`}
    />
  );
  return <ChangeButton dialog={dialog}>{action}</ChangeButton>;
}

/** Says whether a broker in maintenance can be stopped. */
export function MaintenanceState({ is_up, leaders, risks, waiting_for }: Maintenance) {
  if (!is_up) return null;
  const obstacles = [...risks, ...waiting_for];
  if (leaders > 0) obstacles.push(`it still leads ${count(leaders, "partition")}`);
  if (obstacles.length === 0) return <p class="box">The broker is safe to stop.</p>;
  return <Problem>Do not stop the broker yet: {obstacles.join("; ")}.</Problem>;
}

/** Takes the next step of a removal: moves the broker's replicas away, or unregisters it once it is empty. */
export function RemoveButton({ id, restriction }: BrokerSummary) {
  const dialog = (
    <ChangeDialog<RemovalStep>
      title={`Remove broker ${id}`}
      action="Remove"
      path="brokers/remove"
      body={{ broker: String(id) }}
      preview={(step) => (
        <>
          <p>{describe(step)}</p>
          {step.warnings.map((warning) => (
            <Problem>{capitalize(warning)}.</Problem>
          ))}
        </>
      )}
      done={({ is_final }) =>
        is_final
          ? `Removed broker ${id}.`
          : `Broker ${id} is being emptied. Finish the removal once it has no replicas.`
      }
    />
  );
  return (
    <ChangeButton appearance="danger" dialog={dialog}>
      {restriction === "removing" ? "Finish removal" : "Remove"}
    </ChangeButton>
  );
}

function describe({ is_final, is_voter, move_count, running_moves, copy_bytes }: RemovalStep): string {
  if (is_final) {
    const voter = is_voter ? " and removed from the quorum" : "";
    return `The broker has no replicas. It is unregistered${voter}, and stops. It can return only with an empty disk.`;
  }
  if (move_count === 0) return `The removal still waits for ${count(running_moves, "move")}.`;
  const size = copy_bytes === null ? "" : ` (${bytes(copy_bytes)})`;
  return `The broker gets no new replicas, and its ${count(move_count, "replica")}${size} will move to other brokers.`;
}
