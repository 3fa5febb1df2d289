import { useState } from "preact/hooks";
import { count } from "../../text/format";
import type { Body } from "../api/client";
import type { Resent } from "../api/schema";
import { ChangeDialog } from "../ui/change";
import { Checkbox, TextField } from "../ui/fields";
import { Missing } from "../ui/loaded";
import { doubtsOf } from "./progress";

/** The records to send: the matches of a filter within fixed offsets. */
export type Selection = Omit<Body<"/records/resend">, "to" | "keep_partitions" | "keep_timestamps">;

/** Sends stored records again, to the same topic or to another. */
export function ResendDialog({ selection }: { selection: Selection }) {
  const [to, setTo] = useState(selection.topic);
  const [keep_partitions, setKeepPartitions] = useState(false);
  const [keep_timestamps, setKeepTimestamps] = useState(false);
  return (
    <ChangeDialog<Resent>
      title="Send again"
      action="Send"
      path="records/resend"
      isWide
      body={to === "" ? null : { ...selection, to, keep_partitions, keep_timestamps }}
      risk="Consumers process these records again, and they cannot be recalled."
      preview={(result) => (
        <>
          <p>
            Sends <b>{count(result.records, "record")}</b>
            {result.tombstones > 0 && `, including ${count(result.tombstones, "tombstone")}`}. Keys, values and headers
            are copied byte for byte.
          </p>
          <Missing reasons={doubtsOf(result)} />
        </>
      )}
      done={({ records }) => `Sent ${count(records, "record")} to ${to}.`}
    >
      <TextField label="To topic" value={to} onChange={setTo} />
      <div class="toolbar">
        <Checkbox
          label="Keep the partition numbers, instead of choosing by key"
          value={keep_partitions}
          onChange={setKeepPartitions}
        />
        <Checkbox label="Keep the timestamps" value={keep_timestamps} onChange={setKeepTimestamps} />
      </div>
    </ChangeDialog>
  );
}
