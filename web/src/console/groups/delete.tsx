import type { Body } from "../api/client";
import type { Group } from "../api/schema";
import { navigate } from "../router";
import { listPartitions } from "../topics/partition-list";
import { ChangeDialog } from "../ui/change";
import { OwnNotice } from "../ui/own";
import { forgetUndo } from "./undo";

/** Deletes a group without members, and returns to the list. */
export function DeleteGroup({ group }: { group: Group }) {
  const { id } = group;
  const isShare = group.group_type === "share";
  return (
    <ChangeDialog<Record<string, number[]>>
      title="Delete the group"
      action="Delete"
      path="groups/delete"
      body={{ group: id } satisfies Body<"/groups/delete">}
      preview={(partitions) => (
        <p>
          This deletes the {isShare ? "start offsets and acknowledgements" : "committed offsets"} of{" "}
          {listPartitions(partitions) ?? "no partitions"}. A consumer that joins later starts where its{" "}
          <code>{isShare && "share."}auto.offset.reset</code> says. No records are deleted.
        </p>
      )}
      done={() => `Deleted the group ${id}.`}
      onApplied={() => {
        forgetUndo(id);
        navigate("groups");
      }}
    >
      <OwnNotice {...group} />
    </ChangeDialog>
  );
}
