import { NotFound, Page, Tabs } from "../ui/page";
import { Acls } from "./acls";
import { Denials } from "./denials";
import { Quotas } from "./quotas";
import { Users } from "./users";

const TABS = { "": "Users", acls: "ACLs", quotas: "Quotas", denials: "Recent denials" };

/** Serves `security/<tab>`. */
export default function SecurityPage({ path: [tab = ""] }: { path: string[] }) {
  return (
    <Page title="Access and quotas">
      <Tabs base="security" tabs={TABS} current={tab} />
      {tab === "" && <Users />}
      {tab === "acls" && <Acls />}
      {tab === "quotas" && <Quotas />}
      {tab === "denials" && <Denials />}
      {!Object.hasOwn(TABS, tab) && <NotFound />}
    </Page>
  );
}
