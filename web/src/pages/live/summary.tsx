// The sections of the panel that describe the whole cluster.

import { lagCaption, partitionsOf } from "../../cluster/entities";
import type { Id, Live, State } from "../../contract";
import { type Fact, Facts, Section } from "../../panel/facts";
import { count, list, number } from "../../text/format";
import { nameOf } from "../../text/names";
import { unhealthyPartitions } from "./health";
import type { Past } from "./history";
import { NodeLinks } from "./node";

const MAX_LISTED = 8;

/**
 * Lists the unhealthy partitions, then the groups sorted by lag. Each list has at most `MAX_LISTED` entries. Clicking a
 * name selects and shows that entity.
 */
export function ProblemList({ state, reveal }: { state: State; reveal(id: Id, place?: Id): void }) {
  const partitions = unhealthyPartitions(state).map(({ id, topic, partition, condition }): Fact => ({
    name: (
      <button onClick={() => reveal(id)}>
        P{partition.id} of {topic.id}
      </button>
    ),
    value: condition.word,
    appearance: "bad",
  }));
  const groups = state.groups
    .toSorted((a, b) => (b.lag ?? Number.MAX_VALUE) - (a.lag ?? Number.MAX_VALUE))
    .map((group) => ({
      name: (
        <button onClick={() => reveal(`group:${group.id}`, `topic:${group.topic}`)}>
          {group.id} on {group.topic}
        </button>
      ),
      value: <span class="unbroken">{lagCaption(group)}</span>,
    }));
  return (
    <>
      <WorstFirst title="Unhealthy partitions" rows={partitions} />
      <WorstFirst title="Consumer groups" rows={groups} />
    </>
  );
}

/** Lists the sizes of the groups at an earlier time. The groups of the incident come first. */
export function PastGroups({ members, incident }: Past) {
  const involved = new Set(incident?.events.map(({ on }) => on));
  const rows = [...members]
    .filter(([group, { size }]) => size > 0 || involved.has(group))
    .sort(([a], [b]) => Number(involved.has(b)) - Number(involved.has(a)))
    .map(([group, ids]) => ({
      name: nameOf(group),
      value: <span title={[...ids].join("\n")}>{count(ids.size, "member")}</span>,
    }));
  return <WorstFirst title="Groups at that time" rows={rows} />;
}

function WorstFirst({ title, rows }: { title: string; rows: Fact[] }) {
  if (rows.length === 0) return null;
  return (
    <Section title={title}>
      <Facts rows={rows.slice(0, MAX_LISTED)} />
      {rows.length > MAX_LISTED && <p>And {number(rows.length - MAX_LISTED)} more.</p>}
    </Section>
  );
}

export function Summary({ cluster, state, omitted }: Live) {
  const partitions = partitionsOf(state);
  const rates = partitions.flatMap(({ partition }) => partition.rate ?? []);
  const omittedCounts = (["topic", "partition", "group"] as const)
    .filter((kind) => omitted[`${kind}s`] > 0)
    .map((kind) => count(omitted[`${kind}s`], kind));
  return (
    <Section title="This cluster">
      <Facts
        rows={[
          { name: "Bootstrap servers", value: cluster.bootstrap },
          { name: "Records per second", value: rates.length > 0 ? rates.reduce((sum, rate) => sum + rate) : null },
          { name: "Topics", value: state.topics.length + omitted.topics },
          { name: "Partitions", value: partitions.length + omitted.partitions },
          { name: "Reported by", value: `node ${cluster.node}, Ottla ${cluster.version}` },
        ]}
      />
      <p>
        Cluster ID <code>{cluster.id}</code>
      </p>
      {omittedCounts.length > 0 && <p>The drawing, rate and lag omit {list(omittedCounts)}.</p>}
      <p>
        <NodeLinks />
      </p>
    </Section>
  );
}
