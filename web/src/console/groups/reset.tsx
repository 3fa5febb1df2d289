import { useState } from "preact/hooks";
import { count } from "../../text/format";
import type { Body } from "../api/client";
import type { Group, ResetPlan } from "../api/schema";
import { dateTime, parseDateTime } from "../format";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { SelectField, TextField } from "../ui/fields";
import { TimeField } from "../ui/time-field";
import { ResetPreview } from "./reset-preview";
import { useUndo } from "./undo";

type ResetOffsets = Body<"/groups/reset">;

const KINDS = [
  ["ago", "Minutes ago"],
  ["time", "Date and time"],
  ["earliest", "Earliest"],
  ["latest", "Latest"],
  ["offset", "Offset"],
  ["shift", "Skip or rewind"],
  ["group", "Another group's offsets"],
] as const;
type Kind = (typeof KINDS)[number][0];

/** The label and initial text of the number field for each kind of reset target. */
const INPUTS: Partial<Record<Kind, [string, string]>> = {
  ago: ["Minutes", "10"],
  offset: ["Offset", ""],
  shift: ["Records (+ or −)", "1"],
};

const DIALOG = {
  path: "groups/reset",
  isWide: true,
  preview: (plan: ResetPlan) => <ResetPreview plan={plan} />,
  done: ({ partitions }: ResetPlan) =>
    `Moved ${count(partitions.filter((it) => it.new_offset !== it.committed_offset).length, "offset")}.`,
};

/** Resets a group's offsets, and undoes the last reset that was made in this browser tab. */
export function ResetButtons({ group }: { group: Group }) {
  const [offsets, setUndo] = useUndo(group);
  const undo: ResetOffsets = { group: group.id, to: { offsets } };
  return (
    <>
      {offsets.length > 0 && (
        <ChangeButton
          dialog={
            <ChangeDialog
              {...DIALOG}
              title="Undo the reset"
              action="Restore offsets"
              body={undo}
              onApplied={() => setUndo([])}
            />
          }
        >
          Undo reset
        </ChangeButton>
      )}
      <ChangeButton
        dialog={<ResetDialog group={group} onApplied={(plan) => plan.undo.length > 0 && setUndo(plan.undo)} />}
      >
        Reset offsets
      </ChangeButton>
    </>
  );
}

function ResetDialog({ group, onApplied }: { group: Group; onApplied(plan: ResetPlan): void }) {
  const [kind, setKind] = useState<Kind>("ago");
  const [typed, setTyped] = useState<Partial<Record<Kind, string>>>({});
  const [topic, setTopic] = useState(group.topics.length === 1 ? (group.topics[0] ?? "") : "");
  const [partition, setPartition] = useState("");
  const [label, initial = ""] = INPUTS[kind] ?? [];
  const text = typed[kind] ?? initial;
  const setText = (text: string) => setTyped({ ...typed, [kind]: text });
  // Resolve relative times against the server time at which the dialog opened, so that the request stays the same.
  const to = target(kind, text, group.time_ms);
  const body: ResetOffsets | null = to && {
    group: group.id,
    to,
    topic: topic || null,
    partition: topic && partition ? Number(partition) : null,
  };
  return (
    <ChangeDialog
      {...DIALOG}
      title="Reset offsets"
      action="Reset offsets"
      body={body}
      preview={(plan: ResetPlan) => (
        <ResetPreview plan={plan} isShift={kind === "shift" && group.group_type !== "share"} />
      )}
      onApplied={onApplied}
    >
      {group.group_type === "share" && (
        <p>
          A share group also forgets its acknowledgements and delivery counts. Undo restores only its start offsets.
        </p>
      )}
      <div class="field-row">
        <SelectField<Kind> label="Reset to" options={KINDS} value={kind} onChange={setKind} />
        {kind === "time" && <TimeField value={text} onChange={setText} />}
        {kind === "group" && <TextField label="Group" value={text} onChange={setText} />}
        {label && <TextField label={label} type="number" value={text} onChange={setText} />}
        <SelectField<string>
          label="Topic"
          options={[["", "All topics"], ...group.topics]}
          value={topic}
          onChange={setTopic}
        />
        {topic && (
          <TextField
            label="Partition"
            type="number"
            min={0}
            placeholder="All"
            value={partition}
            onChange={setPartition}
          />
        )}
      </div>
      {to && typeof to === "object" && "time_ms" in to && (
        <p>The group continues at the first record at or after {dateTime(to.time_ms)}.</p>
      )}
    </ChangeDialog>
  );
}

function target(kind: Kind, text: string, now_ms: number): ResetOffsets["to"] | null {
  if (kind === "earliest" || kind === "latest") return kind;
  if (text === "") return null;
  if (kind === "offset") return { offset: text };
  if (kind === "group") return { group: text };
  if (kind === "shift") return { shift: text };
  const time_ms = kind === "ago" ? now_ms - Math.round(Number(text) * 60_000) : parseDateTime(text);
  return time_ms === null ? null : { time_ms };
}
