import { capitalize } from "../../text/format";
import type { Body } from "../api/client";
import type { Connector } from "../api/schema";
import { ChangeButton, ChangeDialog } from "../ui/change";

/** The buttons that pause or resume a connector, and restart it. */
export function ConnectorControls({
  connector: { name, state },
  appearance,
}: {
  connector: Connector;
  appearance?: string;
}) {
  return (
    <>
      <Control
        name={name}
        action={state === "PAUSED" || state === "STOPPED" ? "resume" : "pause"}
        appearance={appearance}
      />
      <Control name={name} action="restart" appearance={appearance} />
    </>
  );
}

/** A button for one action on a connector or task. The worker executes it asynchronously. */
export function Control({ appearance, ...body }: Body<"/connectors/control"> & { appearance?: string }) {
  const action = capitalize(body.action);
  const target = body.task == null ? body.name : `task ${body.task} of ${body.name}`;
  const dialog = (
    <ChangeDialog
      title={`${action} ${target}`}
      action={action}
      path="connectors/control"
      body={body}
      done={() => `The worker will ${body.action} ${target}.`}
    />
  );
  return (
    <ChangeButton appearance={appearance} dialog={dialog}>
      {action}
    </ChangeButton>
  );
}
