import type { ComponentChildren } from "preact";
import type { Config, Id } from "../../contract";
import { Setting } from "../../controls/setting";
import { duration } from "../../words/format";
import { nameOf } from "../../words/names";
import type { Bench } from "./bench";
import "./sandbox.css";

/** Kafka's names, and the values that are worth trying. */
type Offers = Record<string, (string | number | boolean)[]>;

const OF_TOPIC: Offers = {
  "unclean.leader.election.enable": [false, true],
  "cleanup.policy": ["delete", "compact"],
  "retention.ms": [10_000, 30_000, 604_800_000, -1],
  "retention.bytes": [1_024, -1],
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

const NETWORKS = Object.entries({ "one room": 0, "one region": 2_000, "one continent": 20_000, "across an ocean": 80_000 }).map(
  ([label, value]) => ({ label, value, note: `adds ${value > 0 ? duration(value) : "nothing"} to each message` }),
);
/** Without it, brokers ignore `client.rack`. */
const NEAREST_REPLICA = { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" };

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
  const racks = [...new Set(state.brokers.flatMap(({ rack }) => rack ?? []))];
  return (
    <section aria-label="More settings">
      <details class="fold fine">
        <summary class="quiet">
          <h2>More settings</h2>
        </summary>
        {topic && configs("Topic", `topic:${topic.id}`, topic.config, OF_TOPIC)}
        {producer && configs("Producer", `prod:${producer.id}`, producer.config, OF_PRODUCER)}
        {group &&
          configs("Group", `group:${group.id}`, group.config, {
            ...OF_GROUP,
            ...(group.config["group.protocol"] === "consumer" ? OF_CONSUMER_GROUP : OF_CLASSIC_GROUP),
            ...(racks.length > 0 && { "client.rack": racks }),
          })}
        {group && (
          <Line name="group.instance.id">
            <Setting
              name="group.instance.id"
              value={group.is_static}
              choices={[
                { value: false, label: "not set" },
                { value: true, label: "set" },
              ]}
              onChange={set(`group:${group.id}`, "is_static")}
            />
          </Line>
        )}
        <h3>Network</h3>
        <Line name="distance">
          <Setting name="Network" value={state.latency_us} choices={NETWORKS} onChange={set("cluster", "latency_us")} />
        </Line>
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
            value={racks.length}
            choices={[0, 2, 3]}
            onChange={(count) => rebuild({ cluster: { racks: ["a", "b", "c"].slice(0, count), config: NEAREST_REPLICA } })}
          />
        </Line>
        <p>
          Share groups and transactions are not built yet, so there is no <code>isolation.level</code> to set.
        </p>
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
