import { count } from "../../text/format";
import type { AffectedGroup, Impact } from "../api/schema";
import { Missing } from "../ui/loaded";

/** Further groups are folded, so that the dialog's confirmation stays in view. */
const MAX_GROUPS = 3;

/** How many records a change deletes, and which groups lose records that they have not consumed. */
export function ImpactPreview({ impact }: { impact: Impact }) {
  const { summary, groups, has_checked_groups, warnings } = impact;
  const rest = groups.slice(MAX_GROUPS);
  return (
    <>
      <div role="status">
        <p>
          <b>{summary.join(" ")}</b>
        </p>
        {groups.slice(0, MAX_GROUPS).map(describe)}
        {rest.length > 0 && (
          <details>
            <summary>{count(rest.length, "more group")}</summary>
            {rest.map(describe)}
          </details>
        )}
        {has_checked_groups && groups.length + warnings.length === 0 && <p>No consumer group loses unread records.</p>}
      </div>
      <Missing reasons={warnings} />
    </>
  );
}

const describe = ({ group, member_count, unread_records }: AffectedGroup) => (
  <p>
    Group <code>{group}</code> ({count(member_count, "member")}) loses up to {count(unread_records, "unread record")}.
  </p>
);
