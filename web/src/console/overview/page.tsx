import { count, number } from "../../text/format";
import type { AffectedPartition, Overview, Throughput } from "../api/schema";
import { useApi } from "../api/use-api";
import { BrokerTable } from "../brokers/broker-table";
import { bytes } from "../format";
import { LagTable } from "../groups/lag-table";
import { url } from "../router";
import { NoTopics } from "../topics/no-topics";
import { REPLICATION_COLUMNS } from "../topics/replication";
import { Chart } from "../ui/chart";
import { Loaded } from "../ui/loaded";
import { Name } from "../ui/name";
import { Page, Section, Stats } from "../ui/page";
import { Table } from "../ui/table";
import { Findings, HealthStatus } from "./health";

const MAX_GROUPS = 5;

/** The cluster's health, throughput, most lagging groups and disk use. Problems come first. */
export default function OverviewPage() {
  const overview = useApi<Overview>("overview");
  return (
    <Page title="Overview" status={overview.data && !overview.error && <HealthStatus overview={overview.data} />}>
      <Loaded resource={overview}>
        {(data) => (
          <>
            <Totals {...data} />
            <Findings checks={data.checks} />
            {data.affected.length > 0 && <AffectedPartitions {...data} />}
            {data.topics === 0 ? <NoTopics /> : <Traffic />}
            <Section title="Brokers and disk use">
              <BrokerTable brokers={data.brokers} />
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Totals({ brokers, topics, partitions, offline_partitions, under_replicated_partitions }: Overview) {
  const up = brokers.filter(({ state }) => state === "up").length;
  const sizes = brokers.flatMap(({ size_bytes }) => size_bytes ?? []);
  return (
    <Stats
      items={[
        { name: "Brokers up", value: `${up} of ${brokers.length}`, isBad: up < brokers.length },
        { name: "Topics", value: number(topics) },
        { name: "Partitions", value: number(partitions) },
        {
          name: "Under-replicated",
          value: number(under_replicated_partitions),
          isBad: under_replicated_partitions > 0,
        },
        { name: "Offline", value: number(offline_partitions), isBad: offline_partitions > 0 },
        {
          name: "Log size",
          value: bytes(sizes.length > 0 ? sizes.reduce((sum, size) => sum + size) : null),
          note: sizes.length > 0 && sizes.length < brokers.length ? `on ${count(sizes.length, "broker")}` : undefined,
        },
      ]}
    />
  );
}

function AffectedPartitions({ affected, offline_partitions, under_replicated_partitions }: Overview) {
  const total = offline_partitions + under_replicated_partitions;
  return (
    <Section
      title="Affected partitions"
      aside={
        <>
          {total > affected.length && `The first ${number(affected.length)} of ${number(total)}.`}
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
          ...REPLICATION_COLUMNS,
        ]}
      />
    </Section>
  );
}

function Traffic() {
  return (
    <>
      <Loaded resource={useApi<Throughput>("throughput")}>{(data) => <ThroughputCharts {...data} />}</Loaded>
      <Section
        title="Most lagging groups"
        aside={
          <a class="link" href="groups">
            All groups
          </a>
        }
      >
        <LagTable limit={MAX_GROUPS} />
      </Section>
    </>
  );
}

function ThroughputCharts(throughput: Throughput) {
  // Skip the first sample if it has no rate. Computing a rate requires an earlier sample.
  const samples = throughput.samples.filter((sample, index) => index > 0 || sample.records_per_second !== null);
  const times_ms = samples.map(({ time_ms }) => time_ms);
  return (
    <div class="columns">
      <Chart
        title="Records per second"
        times_ms={times_ms}
        series={[{ name: "Produced", values: samples.map((sample) => sample.records_per_second) }]}
      />
      <Chart
        title="Bytes per second"
        times_ms={times_ms}
        series={[{ name: "Log growth", values: samples.map((sample) => sample.bytes_per_second) }]}
        format={bytes}
        isBinary
      />
    </div>
  );
}
