import { isMoving, replicationFactorOf } from "../../cluster/entities";
import { groupKind } from "../../cluster/titles";
import type { Command, Group, Keys, Producer, State, Topic } from "../../contract";
import { ACKS, amounts, COMMITS, partitionCounts, processingTimes } from "../../controls/choices";
import { Setting } from "../../controls/setting";
import { range } from "../../marks/geometry";
import { count } from "../../text/format";
import { change } from "../../simulation/change";
import { variantOf } from "../../simulation/simulation";
import { producerSpecOf, type SandboxContext } from "./context";
import { pendingSettings } from "./pending";
import { MANY_KEYS, PRESETS, SANDBOX_SPEC } from "./presets";
import { WeakAcks } from "./weak-acks";

const ACKS_BY_NAME = ACKS.map(({ value, label }) => ({ value, label: `acks=${value}`, note: `waits for ${label}` }));

const KEYS: Record<Keys["dist"], { label: string; keys: Keys }> = {
  uniform: { label: "many keys", keys: MANY_KEYS },
  counter: { label: "unique keys", keys: { dist: "counter", prefix: "order-", from: 1001 } },
  hot: { label: "one hot key", keys: { dist: "hot", key: "acme-corp", percent: 80, prefix: "user-", n: 50 } },
  none: { label: "no keys", keys: { dist: "none" } },
};

export function SettingsSentence(sandbox: SandboxContext) {
  const { topic, producer, group } = sandbox;
  return (
    <>
      <p>
        <ClusterSettings {...sandbox} /> {topic && <TopicSettings {...sandbox} topic={topic} />}
      </p>
      {producer && <ProducerSettings {...sandbox} producer={producer} />}
      {group && <GroupSettings {...sandbox} group={group} />}
      <div role="status">
        {pendingSettings(sandbox).map((sentence) => (
          <p class="pending">{sentence}</p>
        ))}
      </div>
      {topic && producer && <WeakAcks {...sandbox} topic={topic} producer={producer} />}
    </>
  );
}

function ClusterSettings({ player, state, limits }: SandboxContext) {
  const staying = state.brokers.filter(({ is_draining }) => !is_draining);
  const now = staying.length;
  const resize = (brokers: number) =>
    change(
      player,
      ...range(now, Math.max(now, brokers)).map((): Command => ({ type: "add", what: "broker" })),
      ...staying.slice(brokers).map(({ id }): Command => ({ type: "remove", target: `broker:${id}` })),
    );
  const choices = amounts(1, limits.brokers, "broker").map((choice) => ({
    ...choice,
    note: choice.value < now ? "first reassigns the replicas of the others" : undefined,
  }));
  return (
    <>
      Preset:{" "}
      <Setting
        name="Preset"
        value={(player.setup && variantOf(player.setup)) || "custom"}
        choices={PRESETS}
        onChange={(variant) => player.restart({ spec: SANDBOX_SPEC, variant })}
      />
      , with <Setting name="Brokers" value={now} choices={choices} onChange={resize} />.
    </>
  );
}

/**
 * The name of the topic, producer or group whose settings a sentence describes. If the cluster has several to choose
 * from, the name is a menu for selecting another.
 */
function Subject({
  sandbox,
  kind,
  name,
  id,
  all,
}: {
  sandbox: SandboxContext;
  kind: string;
  name: string;
  id: string;
  all: { id: string }[];
}) {
  if (all.length === 1) return <>{id}</>;
  return (
    <Setting
      name={name}
      value={id}
      choices={all.map(({ id }) => id)}
      onChange={(id) => (sandbox.player.selected.value = `${kind}:${id}`)}
    />
  );
}

/** Returns the replication factor in effect, followed by the one that a move leads to. */
function describeFactor(topic: Topic, state: State): string {
  const [current, moving] = [replicationFactorOf(topic, state), topic.partitions.find(isMoving)];
  const goal = moving ? `${moving.replicas.length - moving.removing.length}` : current;
  return goal === current ? current : `${current}, changing to ${goal}`;
}

function TopicSettings(sandbox: SandboxContext & { topic: Topic }) {
  const { player, state, limits, topic, set } = sandbox;
  const [target, now] = [`topic:${topic.id}`, topic.partitions.length];
  const factor = describeFactor(topic, state);
  const factors = range(1, limits.rf + 1).map((value) => ({
    value: `${value}`,
    note: `${value}` === factor ? undefined : "reassigns the partitions",
    disabled: value > state.brokers.length ? "The replication factor cannot exceed the number of brokers." : undefined,
  }));
  return (
    <>
      Topic <Subject sandbox={sandbox} kind="topic" name="Topic" id={topic.id} all={state.topics} /> has{" "}
      <Setting
        name="Partitions"
        value={now}
        choices={partitionCounts(now, limits.partitions)}
        onChange={set(target, "partitions")}
      />
      , replication factor{" "}
      <Setting
        name="Replication factor"
        value={factor}
        choices={factors}
        onChange={(rf) => change(player, { type: "reassign", target, rf: Number(rf) })}
      />{" "}
      and min.insync.replicas{" "}
      <Setting
        name="min.insync.replicas"
        value={String(topic.min_isr)}
        choices={range(1, topic.rf + 1).map(String)}
        onChange={set(target, "min.insync.replicas")}
      />
      .
    </>
  );
}

function ProducerSettings(sandbox: SandboxContext & { producer: Producer }) {
  const { player, state, limits, set, producer } = sandbox;
  const { id, topic, rate, keys, config, source } = producer;
  const target = `prod:${id}`;
  const rates = [...new Set([0, 1, 2, 3, 5, 10, 20, 50, rate, limits.rate])]
    .filter((value) => value <= limits.rate)
    .sort((a, b) => a - b)
    .map((value) => ({ value, label: count(value, "record") }));
  const destinations = [
    ...state.topics.map(({ id }) => id),
    {
      value: "",
      label: "a consumer",
      disabled: "Producers write only to topics, and know nothing about consumers.",
    },
  ];
  const redirect = (topic: string) =>
    change(
      player,
      { type: "remove", target },
      { type: "add", what: "producer", spec: { ...producerSpecOf(producer), topic } },
    );
  return (
    <p>
      {source ? "Source connector" : "Producer"}{" "}
      <Subject sandbox={sandbox} kind="prod" name="Producer" id={id} all={state.producers} /> sends{" "}
      <Setting name="Rate" value={rate} choices={rates} onChange={set(target, "rate")} /> per second with{" "}
      <Setting
        name="Keys"
        value={keys.dist}
        choices={Object.values(KEYS).map(({ label, keys }) => ({ value: keys.dist, label }))}
        onChange={(dist) => set(target, "keys")(KEYS[dist].keys)}
      />{" "}
      to <Setting name="Destination" value={topic} choices={destinations} onChange={redirect} />, using{" "}
      <Setting name="acks" value={config.acks ?? ""} choices={ACKS_BY_NAME} onChange={set(target, "acks")} />.
    </p>
  );
}

function GroupSettings(sandbox: SandboxContext & { group: Group }) {
  const { state, limits, group, set } = sandbox;
  const target = `group:${group.id}`;
  return (
    <p>
      {groupKind(group)} <Subject sandbox={sandbox} kind="group" name="Group" id={group.id} all={state.groups} /> has{" "}
      <Setting
        name="Consumers"
        value={group.members.length}
        choices={amounts(0, limits.members, "consumer")}
        onChange={set(target, "members")}
      />
      . Each takes{" "}
      <Setting
        name="Processing time"
        value={group.process_us ?? 0}
        choices={processingTimes(group.process_us ?? 0)}
        onChange={set(target, "process_us")}
      />{" "}
      per record and commits{" "}
      <Setting<string> name="Commit" value={group.commit ?? ""} choices={COMMITS} onChange={set(target, "commit")} />
      {group.is_transactional && ", in a transaction"}.
    </p>
  );
}
