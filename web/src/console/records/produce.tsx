import { useState } from "preact/hooks";
import type { Body, List } from "../api/client";
import type { Produced } from "../api/schema";
import { useSession } from "../api/session";
import { useApi } from "../api/use-api";
import { integer } from "../format";
import { ChangeDialog } from "../ui/change";
import { Checkbox, TextField } from "../ui/fields";
import { Missing } from "../ui/loaded";

/** Produces one record. If the topic has schemas, they are used by default. */
export function ProduceDialog({ topic, onProduced }: { topic: string; onProduced(): void }) {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  const [partition, setPartition] = useState("");
  const [headers, setHeaders] = useState("");
  const [isTombstone, setTombstone] = useState(false);
  const [isEncoded, setEncoded] = useState(true);
  const { has_registry } = useSession();
  const subjects = useApi<List<string>>(has_registry ? "subjects" : null, null);
  const isLoading = has_registry && !subjects.data && !subjects.error;
  const hasSchema = (field: string) => subjects.data?.items.includes(`${topic}-${field}`) ?? false;
  const withSchema = ["key", "value"].filter(hasSchema);
  const body: Body<"/records/produce"> = {
    topic,
    key: key || null,
    value: isTombstone ? null : value,
    partition: partition === "" ? null : Number(partition),
    headers: headers.split("\n").filter(Boolean),
    encode_key: isEncoded && hasSchema("key"),
    encode_value: isEncoded && hasSchema("value"),
  };
  const isComplete = isTombstone || value !== "" || (key !== "" && !body.encode_value);
  return (
    <ChangeDialog<Produced>
      title="Produce a record"
      action="Produce"
      path="records/produce"
      isWide
      body={isComplete && !isLoading ? body : null}
      done={({ partition, offset }) => `Produced to partition ${partition} at offset ${integer(offset)}.`}
      onApplied={onProduced}
    >
      <div class="field-row">
        <TextField label="Key" placeholder="None" value={key} onChange={setKey} />
        <TextField
          label="Partition"
          type="number"
          min={0}
          placeholder="Chosen by key"
          value={partition}
          onChange={setPartition}
        />
      </div>
      {!isTombstone && <TextField label="Value" rows={5} value={value} onChange={setValue} />}
      <div class="toolbar">
        <Checkbox label="Tombstone" value={isTombstone} onChange={setTombstone} />
        {withSchema.length > 0 && (
          <Checkbox
            label={`Encode the JSON ${withSchema.join(" and ")} with the latest schema`}
            value={isEncoded}
            onChange={setEncoded}
          />
        )}
      </div>
      {subjects.error && <Missing reasons={["The record is sent without a schema", subjects.error.message]} />}
      <TextField label="Headers" rows={2} placeholder="KEY=VALUE, one per line" value={headers} onChange={setHeaders} />
    </ChangeDialog>
  );
}
