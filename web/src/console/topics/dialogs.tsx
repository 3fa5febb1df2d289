import { useState } from "preact/hooks";
import { count } from "../../text/format";
import { Command } from "../../controls/command";
import type { Body } from "../api/client";
import type { CreatedTopic, TopicDeletion } from "../api/schema";
import { inUnits } from "../configs/units";
import { navigate, url } from "../router";
import { ChangeDialog } from "../ui/change";
import { SelectField, TextField } from "../ui/fields";
import { Problem } from "../ui/status";
import { ImpactPreview } from "./impact";

const DEFAULT = "Broker default";

/** Creates a topic. The broker chooses the value of each empty field. */
export function CreateTopic() {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [retention, setRetention] = useState("");
  const [policy, setPolicy] = useState("");
  const body: Body<"/topics/create"> = {
    name: name.trim(),
    partitions: partitions ? Number(partitions) : undefined,
    replication_factor: replicas ? Number(replicas) : undefined,
    configs: { ...(retention && { "retention.ms": retention }), ...(policy && { "cleanup.policy": policy }) },
  };
  return (
    <ChangeDialog<CreatedTopic>
      title="Create a topic"
      action="Create"
      path="topics/create"
      body={body.name ? body : null}
      preview={(topic) => <CreationPreview {...topic} />}
      done={() => `Created the topic ${body.name}.`}
    >
      <TextField label="Name" value={name} onChange={setName} />
      <div class="field-row">
        <TextField
          label="Partitions"
          type="number"
          min={1}
          placeholder={DEFAULT}
          value={partitions}
          onChange={setPartitions}
        />
        <TextField
          label="Replication factor"
          type="number"
          min={1}
          placeholder={DEFAULT}
          value={replicas}
          onChange={setReplicas}
        />
      </div>
      <div class="field-row">
        <TextField
          label="Retention"
          hint="Such as 12h or 7d, or -1 for no limit"
          placeholder={DEFAULT}
          value={retention}
          onChange={setRetention}
        />
        <SelectField<string>
          label="Cleanup policy"
          options={[["", DEFAULT], "delete", "compact", "compact,delete"]}
          value={policy}
          onChange={setPolicy}
        />
      </div>
    </ChangeDialog>
  );
}

function CreationPreview({ partitions, replication_factor, configs }: CreatedTopic) {
  return (
    <>
      {partitions !== null && (
        <p>
          The topic will have {count(partitions, "partition")} and replication factor {replication_factor}.
        </p>
      )}
      {Object.entries(configs).map(([name, value]) => (
        <p>
          <code>
            {name}={value}
          </code>{" "}
          <b>{inUnits(name, value)}</b>
        </p>
      ))}
    </>
  );
}

/** Raises a topic's partition count from `current`. */
export function AddPartitions({ name, current }: { name: string; current: number }) {
  const [total, setTotal] = useState(String(current + 1));
  return (
    <ChangeDialog
      title="Add partitions"
      action="Add partitions"
      path="topics/add-partitions"
      body={total ? ({ name, total: Number(total) } satisfies Body<"/topics/add-partitions">) : null}
      done={() => `The topic ${name} now has ${total} partitions.`}
    >
      <TextField
        label="Total partitions"
        hint={`The topic has ${current} now.`}
        type="number"
        min={current + 1}
        value={total}
        onChange={setTotal}
      />
      <Problem scenario="add-partitions">
        Partitions cannot be removed. Keys will map to other partitions, so records with the same key can be processed
        out of order.
      </Problem>
    </ChangeDialog>
  );
}

/** Deletes a topic, and returns to the list. */
export function DeleteTopic({ name }: { name: string }) {
  return (
    <ChangeDialog<TopicDeletion>
      title="Delete the topic"
      action="Delete"
      path="topics/delete"
      body={{ name } satisfies Body<"/topics/delete">}
      done={() => `Deleted the topic ${name}.`}
      doneLink={(deletion) => (deletion.undo_command ? { text: "Undo", href: url`topics/${name}` } : undefined)}
      onApplied={() => navigate("topics")}
      preview={(deletion) => <DeletionPreview deletion={deletion} />}
      risk="Only a backup can restore a deleted topic."
    />
  );
}

function DeletionPreview({ deletion }: { deletion: TopicDeletion }) {
  return (
    <>
      <ImpactPreview impact={deletion} />
      {deletion.undo_command && (
        <div class="labeled">
          <span>To undo it later</span>
          <Command text={deletion.undo_command} />
        </div>
      )}
    </>
  );
}
