import { useMemo } from "preact/hooks";
import { count, number } from "../../text/format";
import type { List } from "../api/client";
import type { LastWrite, Throughput, TopicRow } from "../api/schema";
import { useApi } from "../api/use-api";
import { ago, bytes, compact } from "../format";
import { queryParam, url } from "../router";
import { ChangeButton } from "../ui/change";
import { nameColumn, numberColumn, secondary } from "../ui/columns";
import { QueryCheckbox, Search, searched } from "../ui/fields";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { Page } from "../ui/page";
import { Table } from "../ui/table";
import { DeletedTopics } from "./deleted";
import { CreateTopic } from "./dialogs";
import { NoTopics } from "./no-topics";
import { TopicStatus, severity } from "./replication";

const POLL_MS = 5000;
/** Finding the last writes reads from every partition. */
const LAST_WRITE_POLL_MS = 60_000;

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
      <DeletedTopics />
    </Page>
  );
}

function TopicTable({ topics }: { topics: TopicRow[] }) {
  const rateOf = useRates();
  const lastWriteOf = useLastWrites(topics, rateOf);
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
        empty={listed.length > 0 ? "No topic matches the filters." : "There are only internal topics."}
        columns={[
          nameColumn(
            "Name",
            ({ name }) => name,
            (name) => url`topics/${name}`,
          ),
          {
            name: "Status",
            width: 160,
            cell: (topic) => <TopicStatus {...topic} />,
            sortBy: (topic) => -severity(topic),
          },
          ...secondary<TopicRow>(
            numberColumn("Partitions", 96, (topic) => topic.partition_count),
            numberColumn("Replicas", 84, (topic) => topic.replication_factor),
            numberColumn("Records/s", 92, ({ name, is_internal }) => (is_internal ? null : rateOf(name)), compact),
            numberColumn("Size", 88, (topic) => topic.size_bytes, bytes),
            numberColumn("Last write", 96, lastWriteOf, (time_ms) =>
              time_ms === NO_WRITE ? "no records" : ago(time_ms),
            ),
          ),
          {
            name: "Open",
            width: 132,
            isSecondary: true,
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

/** Stands for the last write of a topic that has no known write, and sorts before all times. */
const NO_WRITE = -1;

/** Returns a lookup for the Unix time of each topic's last write, which is undefined if it is unknown. */
function useLastWrites(
  topics: TopicRow[],
  rateOf: (topic: string) => number | null,
): (topic: TopicRow) => number | undefined {
  const { data, updated_ms } = useApi<List<LastWrite>>("topics/last-writes", LAST_WRITE_POLL_MS);
  const times = new Map(data?.items.map(({ name, last_write_ms }) => [name, last_write_ms ?? NO_WRITE]));
  const sizesThen = useMemo(() => new Map(topics.map(({ name, size_bytes }) => [name, size_bytes])), [data]);

  // The rates and the sizes are more recent.
  const now_ms = Date.now();
  return ({ name, size_bytes }) => {
    if (rateOf(name)) return now_ms;
    const hasFirstRecords = times.get(name) === NO_WRITE && sizesThen.get(name) === 0 && Boolean(size_bytes);
    return hasFirstRecords ? updated_ms : times.get(name);
  };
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
