import type { ComponentChildren } from "preact";
import type { Config, Id } from "../../contract";
import { Setting } from "../../controls/setting";
import { nameOf } from "../../words/names";
import type { Bench } from "./bench";
import "./sandbox.css";

/** Kafka's names, and the values that are worth trying. */
type Offers = Record<string, (string | number | boolean)[]>;

const OF_TOPIC: Offers = {
  "unclean.leader.election.enable": [false, true],
  "retention.ms": [10_000, 30_000, 604_800_000],
  "segment.ms": [5_000, 604_800_000],
};
const OF_PRODUCER: Offers = {
  "enable.idempotence": [true, false],
  "linger.ms": [0, 5, 20, 500, 2_000],
  "batch.size": [128, 1_024, 16_384],
  partitioner: ["murmur2", "crc32", "round_robin"],
};
const OF_GROUP: Offers = {
  "group.protocol": ["classic", "consumer"],
  "auto.offset.reset": ["earliest", "latest"],
  "max.poll.interval.ms": [10_000, 30_000, 300_000],
  "max.poll.records": [1, 10, 500],
};
const OF_CLASSIC_GROUP: Offers = {
  "partition.assignment.strategy": ["range", "roundrobin", "sticky", "cooperative-sticky"],
  "session.timeout.ms": [6_000, 10_000, 45_000],
};
const OF_CONSUMER_GROUP: Offers = { "group.remote.assignor": ["uniform", "range"] };

/** The settings that the sentence has no room for. */
export function FineSettings({ state, topic, producer, group, set, rebuild }: Bench) {
  const configs = (kind: string, target: Id, config: Config, offers: Offers) => (
    <>
      <h3>
        {kind} {nameOf(target)}
      </h3>
      {Object.entries(offers).map(([key, values]) => (
        <Line key={key} name={key}>
          <Setting name={key} value={config[key] || "default"} choices={values.map(String)} onChange={set(target, key)} />
        </Line>
      ))}
    </>
  );
  const racks = new Set(state.brokers.flatMap(({ rack }) => rack ?? [])).size;
  return (
    <section aria-label="More settings">
      <details class="fine">
        <summary class="quiet">
          <h2>More settings</h2>
        </summary>
        {topic && configs("Topic", `topic:${topic.id}`, topic.config, OF_TOPIC)}
        {producer && configs("Producer", `prod:${producer.id}`, producer.config, OF_PRODUCER)}
        {group &&
          configs("Group", `group:${group.id}`, group.config, {
            ...OF_GROUP,
            ...(group.config["group.protocol"] === "consumer" ? OF_CONSUMER_GROUP : OF_CLASSIC_GROUP),
          })}
        <h3>Cluster (the run starts anew)</h3>
        <Line name="controllers">
          <Setting
            name="Controllers"
            value={state.controller.voters.length}
            choices={[1, 3]}
            onChange={(controllers) => rebuild({ cluster: { controllers } })}
          />
        </Line>
        <Line name="racks">
          <Setting
            name="Racks"
            value={racks}
            choices={[0, 2, 3]}
            onChange={(count) => rebuild({ cluster: { racks: ["a", "b", "c"].slice(0, count) } })}
          />
        </Line>
        <p>Transactions and share groups are not built yet.</p>
      </details>
    </section>
  );
}

const Line = ({ name, children }: { name: string; children: ComponentChildren }) => (
  <div>
    <code>{name}</code>
    {children}
  </div>
);
