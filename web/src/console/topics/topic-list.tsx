import { count, number } from "../../text/format";
import type { List } from "../api/client";
import type { Throughput, TopicRow } from "../api/schema";
import { useApi } from "../api/use-api";
import { bytes, compact } from "../format";
import { queryParam, url } from "../router";
import { ChangeButton } from "../ui/change";
import { nameColumn, numberColumn } from "../ui/columns";
import { QueryCheckbox, Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { Page } from "../ui/page";
import { Table } from "../ui/table";
import { CreateTopic } from "./dialogs";
import { NoTopics } from "./no-topics";
import { TopicStatus, severity } from "./replication";

const POLL_MS = 5000;

/** All topics that the user may describe. */
export function TopicList() {
  const topics = useApi<List<TopicRow>>("topics", POLL_MS);
  const create = (
    <ChangeButton appearance="primary" dialog={<CreateTopic />}>
      Create topic
    </ChangeButton>
  );
  return (
    <Page title="Topics" actions={topics.data?.items.length !== 0 && create}>
      <Loaded resource={topics}>
        {({ items }) => (items.length > 0 ? <TopicTable topics={items} /> : <NoTopics />)}
      </Loaded>
    </Page>
  );
}

function TopicTable({ topics }: { topics: TopicRow[] }) {
  const rateOf = useRates();
  const [showsInternal, hidesHealthy] = [queryParam("internal"), queryParam("unhealthy")];
  const listed = topics.filter((topic) => showsInternal || !topic.is_internal);
  const rows = searched(listed, ({ name }) => name).filter((topic) => !hidesHealthy || severity(topic) > 0);
  return (
    <>
      <div class="toolbar">
        <Search label="Search topics" />
        <QueryCheckbox label="Show internal" param="internal" />
        <QueryCheckbox label="Only with problems" param="unhealthy" />
        <span class="actions">
          {rows.length < listed.length && `${number(rows.length)} of `}
          {count(listed.length, "topic")}
        </span>
      </div>
      <Table<TopicRow>
        name="Topics"
        rows={rows}
        rowKey={({ name }) => name}
        sort="Name"
        sortParam="sort"
        empty="No topic matches the filters."
        columns={[
          nameColumn(
            "Name",
            ({ name }) => name,
            (name) => url`topics/${name}`,
          ),
          {
            name: "Status",
            width: 190,
            cell: (topic) => <TopicStatus {...topic} />,
            sortBy: (topic) => -severity(topic),
          },
          numberColumn("Partitions", 104, (topic) => topic.partition_count),
          numberColumn("Replicas", 96, (topic) => topic.replication_factor),
          numberColumn("Records/s", 104, ({ name, is_internal }) => (is_internal ? null : rateOf(name)), compact),
          numberColumn("Size", 110, (topic) => topic.size_bytes, bytes),
          {
            name: "Open",
            width: 136,
            cell: ({ name }) => (
              <>
                <Name name="Clients" href={url`topics/${name}/clients`} /> ·{" "}
                <Name name="Keys" href={url`topics/${name}/keys`} />
              </>
            ),
          },
        ]}
      />
    </>
  );
}

/**
 * Returns a lookup for each topic's rate. The API lists only active topics, so an unlisted topic has a rate of zero,
 * unless the measurement is incomplete.
 */
function useRates(): (topic: string) => number | null {
  const { data, error } = useApi<Throughput>("throughput", POLL_MS);
  if (!data || error) return () => null;
  const rates = new Map(data.topics.map((topic) => [topic.name, topic.records_per_second]));
  const isComplete = data.warnings.length === 0 && data.samples.at(-1)?.records_per_second != null;
  return (topic) => rates.get(topic) ?? (isComplete ? 0 : null);
}
