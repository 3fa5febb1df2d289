import { useState } from "preact/hooks";
import type { Body } from "../api/client";
import type { AlteredConfigs, Config, ConfigChange } from "../api/schema";
import { Warnings } from "../security/warnings";
import { ImpactPreview } from "../topics/impact";
import { ChangeDialog } from "../ui/change";
import { Diff, type DiffLine } from "../ui/diff";
import { Checkbox, TextField } from "../ui/fields";
import { ScenarioLink } from "../ui/status";
import { inUnits } from "./units";

/** The topic or broker that a configuration belongs to. */
export type ConfigResource = Pick<Body<"/configs/alter">, "kind" | "name">;

const SCENARIOS: Record<string, string> = {
  "retention.ms": "retention",
  "retention.bytes": "retention",
  "cleanup.policy": "compaction",
  "min.insync.replicas": "min-insync",
  "unclean.leader.election.enable": "unclean-election",
};
const HINTS: Record<string, string> = {
  ms: "Milliseconds, or a duration such as 12h or 7d",
  bytes: "Bytes, or a size such as 512MiB or 10GiB",
};

/** Sets one config or removes its override, and shows the difference before saving. */
export function EditConfig({ resource, config }: { resource: ConfigResource; config: Config }) {
  const [value, setValue] = useState(config.value ?? "");
  const [isReset, setReset] = useState(false);
  const body: Body<"/configs/alter"> = { ...resource, changes: { [config.name]: isReset ? null : value } };
  const scenario = SCENARIOS[config.name];
  return (
    <ChangeDialog<AlteredConfigs>
      title={`Edit ${config.name}`}
      action="Save"
      risk={config.owner === "state" ? "An operation sets this config." : `A change can cost ${config.cost}.`}
      path="configs/alter"
      body={isReset || value !== (config.value ?? "") ? body : null}
      preview={({ changes, impact, warnings }) => (
        <>
          {!config.is_sensitive && <Diff lines={changes.flatMap(diffOf)} />}
          {impact && <ImpactPreview impact={impact} />}
          <Warnings warnings={warnings} />
        </>
      )}
      done={() => `Saved ${config.name}.`}
    >
      <p class="muted">
        {/* Apache Kafka's documentation strings contain HTML tags. */}
        {config.documentation?.replace(/<\/?[a-z][^>]*>/g, "")} {scenario && <ScenarioLink scenario={scenario} />}
      </p>
      {!isReset && (
        <TextField
          label="Value"
          type={config.is_sensitive ? "password" : "text"}
          hint={HINTS[config.name.split(".").at(-1) ?? ""]}
          value={value}
          onChange={setValue}
        />
      )}
      {config.is_overridden && (
        <Checkbox label="Remove the override, and use the default" value={isReset} onChange={setReset} />
      )}
    </ChangeDialog>
  );
}

function diffOf({ name, before, after }: ConfigChange): DiffLine[] {
  const line = (value: string | null) =>
    value === null ? `${name} (default)` : `${name}=${value} ${inUnits(name, value)}`;
  return [
    { change: "removed", text: line(before) },
    { change: "added", text: line(after) },
  ];
}
