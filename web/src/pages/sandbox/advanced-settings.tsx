import type { ComponentChildren } from "preact";
import { groupKind } from "../../cluster/titles";
import type { Config, Id } from "../../contract";
import { Setting } from "../../controls/setting";
import { duration } from "../../text/format";
import { nameOf } from "../../text/names";
import type { SandboxContext } from "./context";
import "./sandbox.css";

/** Maps Kafka config names to the values offered. */
type ConfigChoices = Record<string, (string | number | boolean)[]>;

const TOPIC_CONFIGS: ConfigChoices = {
  "unclean.leader.election.enable": [false, true],
  "cleanup.policy": ["delete", "compact"],
  "retention.ms": [10_000, 30_000, 604_800_000, -1],
  "retention.bytes": [1_024, -1],
  "segment.ms": [5_000, 604_800_000],
};
const PRODUCER_CONFIGS: ConfigChoices = {
  "enable.idempotence": [true, false],
  "linger.ms": [0, 5, 20, 500, 2_000],
  "batch.size": [128, 1_024, 16_384],
  partitioner: ["murmur2", "crc32", "round_robin"],
};
const GROUP_CONFIGS: ConfigChoices = {
  "group.protocol": ["classic", "consumer"],
  "auto.offset.reset": ["earliest", "latest"],
  "isolation.level": ["read_uncommitted", "read_committed"],
  "max.poll.interval.ms": [10_000, 30_000, 300_000],
  "max.poll.records": [1, 10, 500],
};
const CLASSIC_GROUP_CONFIGS: ConfigChoices = {
  "partition.assignment.strategy": ["range", "roundrobin", "sticky", "cooperative-sticky"],
  "session.timeout.ms": [6_000, 10_000, 45_000],
};
const CONSUMER_GROUP_CONFIGS: ConfigChoices = { "group.remote.assignor": ["uniform", "range"] };

const IS_SET = [
  { value: false, label: "not set" },
  { value: true, label: "set" },
];

const NETWORKS = Object.entries({
  "one data center": 0,
  "one region": 2_000,
  "one continent": 20_000,
  "across an ocean": 80_000,
}).map(([label, value]) => ({
  label,
  value,
  note: value > 0 ? `adds ${duration(value)} to each message` : "no added latency",
}));
/** Brokers ignore `client.rack` without this selector. */
const NEAREST_REPLICA = { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" };

/** The settings that do not fit in the sentence below the drawing (`SettingsSentence`). */
export function AdvancedSettings({ state, topic, producer, group, set, rebuild }: SandboxContext) {
  const configs = (kind: string, target: Id, config: Config, choices: ConfigChoices) => (
    <>
      <h3>
        {kind} {nameOf(target)}
      </h3>
      {Object.entries(choices).map(([key, values]) => (
        <Line key={key} name={key}>
          <Setting
            name={key}
            value={config[key] || "default"}
            choices={values.map(String)}
            onChange={set(target, key)}
          />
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
        {topic && configs("Topic", `topic:${topic.id}`, topic.config, TOPIC_CONFIGS)}
        {producer && configs("Producer", `prod:${producer.id}`, producer.config, PRODUCER_CONFIGS)}
        {group &&
          configs(groupKind(group), `group:${group.id}`, group.config, {
            ...GROUP_CONFIGS,
            ...(group.config["group.protocol"] === "consumer" ? CONSUMER_GROUP_CONFIGS : CLASSIC_GROUP_CONFIGS),
            ...(racks.length > 0 && { "client.rack": racks }),
          })}
        {group && (
          <Line name="group.instance.id">
            <Setting
              name="group.instance.id"
              value={group.is_static}
              choices={IS_SET}
              onChange={set(`group:${group.id}`, "is_static")}
            />
          </Line>
        )}
        {group?.output && (
          <Line name="transactional.id">
            <Setting
              name="transactional.id"
              value={group.is_transactional}
              choices={IS_SET}
              onChange={set(`group:${group.id}`, "is_transactional")}
            />
          </Line>
        )}
        {group?.schema && (
          <Line name="on a poison pill">
            <Setting<string>
              name="On a poison pill"
              value={group.on_error}
              choices={["crash", "skip"]}
              onChange={set(`group:${group.id}`, "on_error")}
            />
          </Line>
        )}
        <h3>Network</h3>
        <Line name="latency">
          <Setting name="Network" value={state.latency_us} choices={NETWORKS} onChange={set("cluster", "latency_us")} />
        </Line>
        <h3>Cluster (restarts the run)</h3>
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
            onChange={(count) =>
              rebuild({ cluster: { racks: ["a", "b", "c"].slice(0, count), config: NEAREST_REPLICA } })
            }
          />
        </Line>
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
