import type { FunctionComponent } from "preact";
import type { Group } from "../api/schema";
import { useApi } from "../api/use-api";
import { ClientList } from "../clients/client-list";
import { EventSearch } from "../events/search";
import { url } from "../router";
import { ChangeButton } from "../ui/change";
import { Loaded } from "../ui/loaded";
import { OwnNotice } from "../ui/own";
import { NotFound, Page, Tabs } from "../ui/page";
import { DeadLetters } from "./dead-letters";
import { DeleteGroup } from "./delete";
import { InFlight } from "./in-flight";
import { Lag } from "./lag";
import { Members } from "./members";
import { Rebalances } from "./rebalances";
import { ResetButtons } from "./reset";
import { GroupVerdict } from "./verdict";

const TABS = {
  "": "Lag",
  members: "Members",
  rebalances: "Rebalances",
  clients: "Clients",
  events: "Events",
  "dead-letters": "Dead letters",
};
const SHARE_TABS = { ...TABS, "in-flight": "In flight" };
const VIEWS = new Map<string, FunctionComponent<{ group: Group }>>([
  ["", Lag],
  ["members", Members],
  ["rebalances", Rebalances],
  ["clients", ({ group }) => <ClientList includes={({ groups }) => groups.includes(group.id)} />],
  ["events", ({ group }) => <EventSearch about={`group:${group.id}`} />],
  ["in-flight", InFlight],
  ["dead-letters", DeadLetters],
]);

/** One group of any type. */
export function GroupPage({ id, tab }: { id: string; tab: string }) {
  const resource = useApi<Group>(url`group?id=${id}`);
  const { data } = resource;
  const View = VIEWS.get(tab);
  return (
    <Page
      title={id}
      parent={{ name: "Consumer groups", href: "groups" }}
      status={data && <GroupVerdict group={data} />}
      actions={
        data && (
          <>
            <ResetButtons group={data} />
            <ChangeButton appearance="danger" dialog={<DeleteGroup group={data} />}>
              Delete group
            </ChangeButton>
          </>
        )
      }
    >
      {data && <OwnNotice {...data} />}
      <Tabs base={url`groups/${id}`} tabs={data?.group_type === "share" ? SHARE_TABS : TABS} current={tab} />
      {View ? <Loaded resource={resource}>{(group) => <View group={group} />}</Loaded> : <NotFound />}
    </Page>
  );
}
