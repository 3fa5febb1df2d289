import type { List } from "../api/client";
import type { Acl } from "../api/schema";
import { useApi } from "../api/use-api";
import { ChangeButton } from "../ui/change";
import { nameColumn, textColumn } from "../ui/columns";
import { Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Table, type Column } from "../ui/table";
import { CreateAcl, DeleteAcl } from "./acl-dialogs";
import { labelOf } from "./labels";

const COLUMNS: Column<Acl>[] = [
  nameColumn("Principal", (acl) => acl.principal),
  {
    name: "Permission",
    width: 100,
    cell: ({ permission }) => <span class={permission === "DENY" ? "tag bad" : "tag"}>{labelOf(permission)}</span>,
    sortBy: (acl) => acl.permission,
  },
  textColumn("Operation", 130, (acl) => labelOf(acl.operation)),
  textColumn("Resource type", 130, (acl) => labelOf(acl.resource_type)),
  nameColumn("Resource", (acl) => acl.resource_name),
  textColumn("Pattern", 76, (acl) => labelOf(acl.pattern_type)),
  textColumn("Host", 110, (acl) => acl.host),
  {
    name: "Actions",
    width: 90,
    isNumeric: true,
    cell: (acl) => (
      <ChangeButton appearance="small danger" dialog={<DeleteAcl acl={acl} />}>
        Delete
      </ChangeButton>
    ),
  },
];

/** All ACLs of the cluster. */
export function Acls() {
  return (
    <Loaded resource={useApi<List<Acl>>("acls")}>
      {({ items }) => (
        <>
          <div class="toolbar">
            <Search label="Search ACLs" />
            <div class="actions">
              <ChangeButton appearance="primary" dialog={<CreateAcl />}>
                Create ACL
              </ChangeButton>
            </div>
          </div>
          <Table
            name="ACLs"
            rows={searched(items, (acl) => Object.values(acl).join(" "))}
            rowKey={(acl) => JSON.stringify(acl)}
            columns={COLUMNS}
            sort="Principal"
            sortParam="sort"
            empty="No ACLs found. Super users need none."
          />
        </>
      )}
    </Loaded>
  );
}
