import type { Topic } from "../api/schema";
import { useApi } from "../api/use-api";
import { TopicClients } from "../clients/topic-clients";
import { ConfigTable } from "../configs/config-table";
import { EventSearch } from "../events/search";
import { LagTable } from "../groups/lag-table";
import { url } from "../router";
import { ChangeMenu } from "../ui/change";
import { lazy } from "../ui/lazy";
import { Loaded } from "../ui/loaded";
import { NotFound, Page, Tabs } from "../ui/page";
import { DeletedTopicNotice } from "./deleted";
import { AddPartitions, DeleteTopic } from "./dialogs";
import { Partitions } from "./partitions";
import { TopicStatus } from "./replication";
import { TopicSummary } from "./summary";
import { TrimTopic } from "./trim";

const TABS = {
  records: "Records",
  keys: "Keys",
  partitions: "Partitions",
  consumers: "Consumers",
  clients: "Clients",
  events: "Events",
  config: "Configuration",
};
const Records = lazy(() => import("../records/page"));
const Keys = lazy(() => import("../records/keys"));

/** One topic. `path` has the segments after the tab. */
export function TopicPage({ name, tab, path }: { name: string; tab: string; path: string[] }) {
  const topic = useApi<Topic>(url`topic?name=${name}`);
  const { data, error } = topic;
  const actions = data && (
    <ChangeMenu
      dialogs={{
        "Add partitions": <AddPartitions name={name} current={data.partition_count} />,
        "Delete records": <TrimTopic name={name} />,
        "Delete topic": <DeleteTopic name={name} />,
      }}
    >
      Manage
    </ChangeMenu>
  );
  return (
    <Page
      title={name}
      parent={{ name: "Topics", href: "topics" }}
      status={data && !error && <TopicStatus {...data} />}
      actions={actions}
    >
      {(data || error?.status === 404) && <DeletedTopicNotice name={name} exists={!error} />}
      {error && !error.isTransient ? (
        <Loaded resource={topic} />
      ) : (
        <>
          {data && <TopicSummary topic={data} />}
          <Tabs base={url`topics/${name}`} tabs={TABS} current={tab} />
          {tab === "records" && <Records topic={name} path={path} current={data} />}
          {tab === "keys" && <Keys topic={name} />}
          {tab === "partitions" && <Loaded resource={topic}>{(data) => <Partitions topic={data} />}</Loaded>}
          {tab === "consumers" && <LagTable topic={name} />}
          {tab === "clients" && <TopicClients topic={name} />}
          {tab === "events" && <EventSearch about={`topic:${name}`} />}
          {tab === "config" && <ConfigTable kind="topic" name={name} />}
          {!Object.hasOwn(TABS, tab) && <NotFound />}
        </>
      )}
    </Page>
  );
}
