import { count, number } from "../../text/format";
import type { List } from "../api/client";
import type { AffectedPartition, GroupRow, Overview, SampleStatus } from "../api/schema";
import { useApi, type Resource } from "../api/use-api";
import { BrokerTable } from "../brokers/broker-table";
import { ConnectButton } from "../clients/connect-button";
import { bytes } from "../format";
import { GroupTable } from "../groups/lag-table";
import { url } from "../router";
import { DeletedTopics } from "../topics/deleted";
import { isMirrorDestination } from "../topics/mirror";
import { NoTopics } from "../topics/no-topics";
import { replicationColumns } from "../topics/replication";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { Page, Section, Stats, type Stat } from "../ui/page";
import { ProblemList } from "../ui/problem";
import { Table } from "../ui/table";
import { RecentEvents } from "./events";
import { Backup } from "./backup";
import { HealthStatus, Impact, remedyButton } from "./health";
import { Sample } from "./sample";
import { TrafficCharts } from "./traffic";

const MAX_GROUPS = 5;

/** The cluster's health, throughput, groups and disk use. Problems come first. */
export default function OverviewPage() {
  const overview = useApi<Overview>("overview");
  const groups = useApi<List<GroupRow>>("groups");
  const { data: sample } = useApi<SampleStatus>("sample");

  const hasHiddenTopics = isMirrorDestination(overview.data?.health.problems ?? []);
  const isEmpty = overview.data?.topics === 0 && !hasHiddenTopics;
  const hasOnlySample = overview.data?.topics === 1 && sample?.exists && !hasHiddenTopics;

  return (
    <Page
      title="Overview"
      status={overview.data && !overview.error && <HealthStatus {...overview.data.health} />}
      actions={(isEmpty || hasOnlySample) && <FirstSteps />}
    >
      {overview.data && !overview.error && <Impact {...overview.data.health} />}
      <Loaded resource={overview}>
        {(data) => (
          <>
            <ProblemList problems={data.health.problems} action={remedyButton} />
            {sample && (isEmpty || sample.exists) && <Sample status={sample} />}
            {(data.topics > 0 || data.health.problems.length > 0) && <Totals {...data} />}
            {data.affected.length > 0 && <AffectedPartitions {...data} />}
            {isEmpty && <NoTopics />}
            {data.topics > 0 && (
              <>
                <TrafficCharts />
                <Groups groups={groups} />
              </>
            )}
            <RecentEvents />
            <Section title="Brokers and disk use">
              <BrokerTable brokers={data.brokers} />
            </Section>
            {data.backup && <Backup {...data.backup} />}
            {data.backup && <DeletedTopics />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function FirstSteps() {
  return (
    <>
      <a class="button" href="learn">
        Start with the guide
      </a>
      <ConnectButton />
    </>
  );
}

function Totals(overview: Overview) {
  const { brokers, topics, partitions, offline_partitions, unresponsive_partitions, under_replicated_partitions } =
    overview;
  const internal = (total: number) => (total > 0 ? `+ ${number(total)} internal` : undefined);
  const faulty = (name: string, total: number): Stat => ({
    name,
    value: number(total),
    note: total > 0 && overview.internal_topics > 0 ? "incl. internal" : undefined,
    isBad: total > 0,
  });
  const up = brokers.filter(({ state }) => state === "up").length;
  const sizes = brokers.flatMap(({ size_bytes }) => size_bytes ?? []);
  return (
    <Stats
      items={[
        { name: "Brokers up", value: `${up} of ${brokers.length}`, isBad: up < brokers.length },
        { name: "Topics", value: number(topics), note: internal(overview.internal_topics) },
        { name: "Partitions", value: number(partitions), note: internal(overview.internal_partitions) },
        overview.is_stale
          ? { name: "Under-replicated", value: "—", note: "unknown" }
          : faulty("Under-replicated", under_replicated_partitions),
        ...(unresponsive_partitions > 0 ? [faulty("Not responding", unresponsive_partitions)] : []),
        faulty("Offline", offline_partitions),
        {
          name: "Log size",
          value: bytes(sizes.length > 0 ? sizes.reduce((sum, size) => sum + size) : null),
          note: sizes.length > 0 && sizes.length < brokers.length ? `on ${count(sizes.length, "broker")}` : undefined,
        },
      ]}
    />
  );
}

function AffectedPartitions(overview: Overview) {
  const { affected, offline_partitions, unresponsive_partitions, under_replicated_partitions } = overview;
  // A partition can be counted as both not responding and under-replicated.
  const total = offline_partitions + Math.max(unresponsive_partitions, under_replicated_partitions);
  return (
    <Section
      title="Affected partitions"
      aside={
        <>
          {total > affected.length && `The first ${number(affected.length)} of at least ${number(total)}.`}
          <a class="link" href="topics?unhealthy=true&internal=true">
            Affected topics
          </a>
        </>
      }
    >
      <Table<AffectedPartition>
        name="Affected partitions"
        rows={affected}
        rowKey={({ topic, partition }) => `${topic}/${partition}`}
        columns={[
          {
            name: "Topic",
            cell: ({ topic }) => <Name name={topic} href={url`topics/${topic}/partitions`} />,
            sortBy: ({ topic }) => topic,
          },
          ...replicationColumns(overview),
        ]}
      />
    </Section>
  );
}

function Groups({ groups }: { groups: Resource<List<GroupRow>> }) {
  return (
    <Section
      title="Consumer groups"
      aside={
        <a class="link" href="groups">
          All groups
        </a>
      }
    >
      <Loaded resource={groups}>
        {({ items }) => <GroupTable groups={items} limit={MAX_GROUPS} empty="No consumer groups." />}
      </Loaded>
    </Section>
  );
}
