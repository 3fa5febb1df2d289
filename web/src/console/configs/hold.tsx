import { sentence, type Body, type List } from "../api/client";
import type { AlteredConfigs, Config, Problem } from "../api/schema";
import { useApi } from "../api/use-api";
import { url } from "../router";
import { Warnings } from "../security/warnings";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { ErrorMessage } from "../ui/status";

const HOLD_GROUPS = "ottla.retention.hold.groups";

/** Carries out the remedy of `expiring_records`: retention waits for the problem's group in its topic. */
export function HoldButton({ problem: { subjects } }: { problem: Problem }) {
  const group = subjects.find((subject) => subject.type === "group")?.group;
  const topic = subjects.find((subject) => subject.type === "partition")?.topic;
  if (group === undefined || topic === undefined) return null;

  return (
    <ChangeButton appearance="small" dialog={<AddHold topic={topic} group={group} />}>
      Keep its records
    </ChangeButton>
  );
}

function AddHold({ topic, group }: { topic: string; group: string }) {
  const configs = useApi<List<Config>>(url`configs?kind=topic&name=${topic}`);
  const hold = configs.data?.items.find(({ name }) => name === HOLD_GROUPS);
  const body: Body<"/configs/alter"> | null = hold
    ? { kind: "topic", name: topic, changes: { [HOLD_GROUPS]: withGroup(hold.value ?? "", group) } }
    : null;

  return (
    <ChangeDialog<AlteredConfigs>
      title="Keep unread records"
      action="Keep records"
      risk="The topic grows for as long as the group is behind."
      path="configs/alter"
      body={body}
      preview={({ warnings }) => <Warnings warnings={warnings} />}
      done={() => `Retention in ${topic} now waits for ${group}.`}
    >
      <p>
        Topic <code>{topic}</code> will keep the records that group <code>{group}</code> has not read, until a disk is
        nearly full.
      </p>
      {configs.error && <ErrorMessage>{sentence(configs.error.message)}</ErrorMessage>}
    </ChangeDialog>
  );
}

/** A list cannot have a name with a comma or outer spaces, so such a group needs the item for all groups. */
function withGroup(list: string, group: string) {
  const item = group === "" || group.includes(",") || group.trim() !== group ? "*" : group;
  const items = list.split(",").filter((it) => it !== "");
  return [...new Set([...items, item])].join(",");
}
