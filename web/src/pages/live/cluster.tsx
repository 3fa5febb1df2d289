import { useSignal } from "@preact/signals";
import { useState } from "preact/hooks";
import { ClusterStage } from "../../cluster/stage";
import { ClusterTables } from "../../cluster/tables";
import { lagCaption, partitionsOf } from "../../cluster/entities";
import { Sidebar } from "../../console/sidebar";
import type { Id, Live, State } from "../../contract";
import { Setting } from "../../controls/setting";
import { Layout } from "../../frame/layout";
import { type Fact, Facts, Section } from "../../panel/facts";
import { Metrics } from "../../panel/metrics";
import { SelectionDetails } from "../../panel/selection";
import { isTextMode } from "../../shell/preferences";
import { count, duration, list, number } from "../../text/format";
import { excerptsOf, shows } from "./excerpts";
import { ExploreCopy } from "./explore-copy";
import type { FeedError } from "./feed";
import { FeedLost, NodeLinks } from "./node";
import { unhealthyPartitions, type HealthSummary } from "./health";

const MAX_LISTED = 8;

/** Shows the live cluster, read-only, with the same drawing as the simulated scenes. */
export function LiveCluster({ live, health, loss }: { live: Live; health: HealthSummary; loss: FeedError | null }) {
  const { state, t_us } = live;
  const selected = useSignal<Id | null>(null);
  const excerpts = excerptsOf(state);
  const nameOfExcerptWith = (id = "") => excerpts.find((excerpt) => shows(excerpt, id))?.name;
  const [chosen, choose] = useState(() => nameOfExcerptWith(unhealthyPartitions(state)[0]?.id ?? health.highlight));
  const shown = excerpts.find(({ name }) => name === chosen) ?? excerpts[0] ?? { name: "", state };
  const reveal = (id: Id, place = id) => {
    selected.value = id;
    choose(nameOfExcerptWith(place));
  };
  return (
    <div class={loss ? "live stale" : "live"}>
      <Layout
        title="Topology"
        text={loss ? ["Your cluster is unreachable.", "This is its last known state."] : health.text}
        selected={selected}
        sidebar={<Sidebar current="topology" hasTopology />}
        notice={loss && <FeedLost loss={loss} />}
        stage={
          isTextMode.value ? (
            <ClusterTables state={shown.state} />
          ) : (
            <ClusterStage
              state={shown.state}
              t_us={t_us}
              highlight={loss ? null : health.highlight}
              hide={["producers"]}
            />
          )
        }
        settings={
          excerpts.length > 1 && (
            <>
              Showing{" "}
              <Setting<string>
                name="Topics"
                value={shown.name}
                choices={excerpts.map(({ name }) => name)}
                onChange={choose}
              />
              .
            </>
          )
        }
        time={
          <div class="keys">
            <span class="clock" data-testid="clock">
              {loss ? `updated ${duration(loss.age_us)} ago` : "live"}
            </span>
            <button class="aside" onClick={isTextMode.toggle}>
              {isTextMode.value ? "Show the drawing" : "Show as text"}
            </button>
            <a class="aside push" href="#invitations">
              Guide and scenarios
            </a>
            <ExploreCopy live={live} />
          </div>
        }
        panel={
          <>
            <SelectionDetails state={state} t_us={t_us} selected={selected} />
            <ProblemList state={state} reveal={reveal} />
            <Metrics state={state} t_us={t_us} />
            <Summary {...live} />
          </>
        }
      />
    </div>
  );
}

/**
 * Lists the unhealthy partitions, then the groups sorted by lag. Each list has at most `MAX_LISTED` entries. Clicking a
 * name selects and shows that entity.
 */
function ProblemList({ state, reveal }: { state: State; reveal(id: Id, place?: Id): void }) {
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
      value: lagCaption(group),
    }));
  return (
    <>
      <WorstFirst title="Unhealthy partitions" rows={partitions} />
      <WorstFirst title="Consumer groups" rows={groups} />
    </>
  );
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

function Summary({ cluster, state, omitted }: Live) {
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
