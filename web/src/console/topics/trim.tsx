import { useState } from "preact/hooks";
import type { Body } from "../api/client";
import type { Impact } from "../api/schema";
import { dateTime } from "../format";
import { ChangeDialog } from "../ui/change";
import { SelectField, TextField } from "../ui/fields";
import { ImpactPreview } from "./impact";

type TrimRequest = Body<"/topics/trim">;

const KINDS = [
  ["age", "Older than"],
  ["offset", "Before an offset"],
  ["all", "All"],
] as const;
type Kind = (typeof KINDS)[number][0];

const HOUR_MS = 3_600_000;

/** Deletes a topic's oldest records. */
export function TrimTopic({ name }: { name: string }) {
  const [kind, setKind] = useState<Kind>("age");
  const [amount, setAmount] = useState("");
  const [partition, setPartition] = useState("");
  // An age counts from the moment at which the dialog opened, so that the request stays the same.
  const [opened_ms] = useState(Date.now);
  const time_ms = opened_ms - Math.round(Number(amount) * HOUR_MS);
  const targets: Record<Kind, TrimRequest["before"]> = {
    age: { time_ms },
    offset: { offset: amount },
    all: "latest",
  };
  const body: TrimRequest = { name, before: targets[kind], partition: partition ? Number(partition) : null };
  return (
    <ChangeDialog<Impact>
      title="Delete records"
      action="Delete records"
      path="topics/trim"
      body={kind === "all" || amount ? body : null}
      preview={(impact) => <ImpactPreview impact={impact} />}
      risk="The brokers erase the records for good. A backup keeps them until its restore points expire or are purged."
      done={() => `Trimmed the topic ${name}. Its size follows within a minute.`}
    >
      <div class="field-row">
        <SelectField<Kind>
          label="Records"
          options={KINDS}
          value={kind}
          onChange={(kind) => (setKind(kind), setAmount(""))}
        />
        {kind !== "all" && (
          <TextField
            label={kind === "age" ? "Hours" : "Offset"}
            type="number"
            min={0}
            value={amount}
            onChange={setAmount}
          />
        )}
        <TextField
          label="Partition"
          type="number"
          min={0}
          placeholder="All"
          value={partition}
          onChange={setPartition}
        />
      </div>
      {kind === "age" && amount && <p>The first record to keep is the first at or after {dateTime(time_ms)}.</p>}
    </ChangeDialog>
  );
}
