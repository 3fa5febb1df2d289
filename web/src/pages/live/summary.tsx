// The sections of the panel that describe the whole cluster.

import type { ComponentChildren } from "preact";
import { lagCaption, partitionsOf } from "../../cluster/entities";
import type { Problem } from "../../console/api/schema";
import { printable } from "../../console/printable";
import type { Id, Live, State } from "../../contract";
import { type Fact, Facts, Section } from "../../panel/facts";
import { count, list, number } from "../../text/format";
import { nameOf } from "../../text/names";
import { entityOf } from "./health";
import type { Past } from "./history";
import { NodeLinks } from "./node";

const MAX_LISTED = 8;

/** Lists the problems. Clicking one selects and shows its subject. */
export function Problems({ problems, reveal }: { problems: Problem[]; reveal(id: Id): void }) {
  const rows = problems.map(({ sentence, severity, subjects }): Fact => {
    const id = entityOf(subjects[0]);
    const text = printable(sentence);
    const name = id ? <button onClick={() => reveal(id)}>{text}</button> : text;
    return { name, value: <span class="unbroken">{severity}</span>, appearance: "bad" };
  });
  return (
    <WorstFirst title="Problems" rows={rows}>
      <p>
        <a class="link" href=".">
          See the remedies
        </a>
      </p>
    </WorstFirst>
  );
}

/** Lists the groups, sorted by lag. Clicking one selects and shows it. */
export function Groups({ state, reveal }: { state: State; reveal(id: Id, place?: Id): void }) {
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
  return <WorstFirst title="Consumer groups" rows={groups} />;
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

function WorstFirst({ title, rows, children }: { title: string; rows: Fact[]; children?: ComponentChildren }) {
  if (rows.length === 0) return null;
  return (
    <Section title={title}>
      <Facts rows={rows.slice(0, MAX_LISTED)} />
      {rows.length > MAX_LISTED && <p>And {number(rows.length - MAX_LISTED)} more.</p>}
      {children}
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
