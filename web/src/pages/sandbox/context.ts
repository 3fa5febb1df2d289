// The sandbox's shared context, and the actions that add or remove entities.

import { lookUp } from "../../cluster/entities";
import type {
  Command,
  Config,
  Group,
  GroupSpec,
  Id,
  Keys,
  Limits,
  Producer,
  ProducerSpec,
  Spec,
  State,
  Topic,
} from "../../contract";
import type { Action } from "../../controls/action";
import { range } from "../../marks/geometry";
import { CANNOT_REMOVE_PARTITIONS } from "../../controls/choices";
import { bind } from "../../panel/actions";
import { spread } from "../../panel/replica-actions";
import { nameOf } from "../../text/names";
import { change, setter } from "../../simulation/change";
import type { ActionResult, Player } from "../../simulation/player";
import { addLateGroup } from "./late-group";
import { MANY_KEYS } from "./presets";

export interface SandboxContext {
  player: Player;
  state: State;
  limits: Limits;
  /**
   * The topic, producer and group being edited. They follow the selection where possible. Otherwise `topic` is the
   * first topic, and `producer` and `group` are the first producer and group of `topic`.
   */
  topic?: Topic;
  producer?: Producer;
  group?: Group;
  set(target: Id, key: string): (value: string | number | boolean | Keys) => ActionResult;
  /** Applies a change that a running cluster does not support, by restarting the run with the updated topology. */
  rebuild(change: { cluster: Partial<Spec["cluster"]> }): ActionResult;
}

export function sandboxContextOf(player: Player): SandboxContext | null {
  const [state, setup] = [player.view.value?.state, player.setup];
  if (!state || !setup) return null;
  const selected = lookUp(state, player.selected.value ?? "");
  const topic =
    selected.topic ??
    state.topics.find(({ id }) => id === (selected.producer ?? selected.group)?.topic) ??
    state.topics[0];
  return {
    player,
    state,
    limits: setup.limits,
    topic,
    producer: selected.producer ?? state.producers.find((producer) => producer.topic === topic?.id),
    group: selected.group ?? state.groups.find((group) => group.topic === topic?.id),
    set: (target, key) => setter(player, target, key),
    rebuild(requested) {
      const cluster = {
        ...setup.spec.cluster,
        brokers: state.brokers.length,
        ...requested.cluster,
        config: { ...setup.spec.cluster.config, ...requested.cluster.config },
      };
      const racks = cluster.racks ?? [];
      const spec: Spec = {
        v: 1,
        name: "Sandbox",
        seed: setup.spec.seed,
        script:
          state.latency_us > 0
            ? [{ at_us: 0, cmd: { type: "set", target: "cluster", key: "latency_us", value: state.latency_us } }]
            : [],
        cluster: {
          ...cluster,
          racks:
            racks.length > 0 ? range(0, cluster.brokers).map((index) => racks[index % racks.length] ?? "") : undefined,
        },
        topics: state.topics.map((each) => ({
          id: each.id,
          partitions: each.partitions.length,
          rf: Math.min(cluster.brokers, each.rf),
          config: each.config,
        })),
        registry: state.registry ? { compatibility: state.registry.compatibility } : undefined,
        producers: state.producers.map(producerSpecOf),
        groups: state.groups.map((group) => groupSpecOf(group, setup.spec)),
      };
      return player.restart({ spec, variant: undefined });
    },
  };
}

export const producerSpecOf = ({ id, topic, rate, keys, source, schema, config }: Producer): ProducerSpec => ({
  id,
  topic,
  rate,
  keys,
  source: source?.table,
  schema: schema ?? undefined,
  config: withoutDefaults(config),
});

/** Returns a group's current settings. The ones that no command can change come from the run's spec. */
function groupSpecOf(group: Group, { groups }: Spec): GroupSpec {
  const { id, topic, is_static, is_idempotent, is_transactional, commit_interval_us, on_error, config } = group;
  return {
    ...groups?.find((original) => original.id === id && original.topic === topic),
    ...{ id, topic, is_static, is_idempotent, is_transactional, commit_interval_us, on_error, config },
    members: group.members.length,
    commit: group.commit ?? undefined,
    process_us: group.process_us ?? undefined,
    schema: group.schema ?? undefined,
  };
}

/**
 * Removes `enable.idempotence` if it has its default value, so that the producer still derives the setting from `acks`.
 */
function withoutDefaults(config: Config): Config {
  const { "enable.idempotence": idempotence, ...others } = config;
  return idempotence === String(config.acks === "all") ? others : config;
}

/** Returns the first unused name, falling back to a numbered name. */
function freeName(names: string[], taken: { id: string }[]): string {
  const numbered = range(0, taken.length + 1).map((index) => `${names[0]}-${index + 2}`);
  return [...names, ...numbered].find((name) => !taken.some(({ id }) => id === name)) ?? "";
}

export function additions({ player, state, limits, topic, producer, group }: SandboxContext): Action[] {
  const broker = lookUp(state, player.selected.value ?? "").broker;
  type Kind = "brokers" | "topics" | "producers" | "groups";
  const full = (kind: Kind) =>
    state[kind].length >= limits[kind] ? `A run has at most ${limits[kind]} ${kind}.` : undefined;
  const add = (kind: Kind, note: string, cmd: Command & { type: "add" }): Action => ({
    label: `Add a ${cmd.what === "group" ? "consumer group" : cmd.what}`,
    note,
    disabled: full(kind),
    run: () => change(player, cmd),
  });
  const remove = (target: Id, note: string): Action => ({
    label: `Remove ${nameOf(target)}`,
    note,
    run: () => change(player, { type: "remove", target }),
  });
  return [
    add("brokers", "it stays empty until replicas are reassigned to it", { type: "add", what: "broker" }),
    add("topics", "select it to add producers and consumer groups", {
      type: "add",
      what: "topic",
      spec: {
        id: freeName(["orders", "payments", "clicks", "emails"], state.topics),
        partitions: 2,
        rf: Math.min(3, state.brokers.length),
      },
    }),
    topic &&
      add("producers", `it writes to ${topic.id}`, {
        type: "add",
        what: "producer",
        spec: {
          id: freeName(["Orders", "Payments", "Web", "Mobile"], state.producers),
          topic: topic.id,
          rate: 2,
          keys: MANY_KEYS,
          // Use the schema that the topic's consumers expect. Otherwise, they could not deserialize the values.
          schema: state.groups.find((it) => it.topic === topic.id)?.schema ?? undefined,
        },
      }),
    topic &&
      add("groups", `it reads ${topic.id} from the earliest offset`, {
        type: "add",
        what: "group",
        spec: {
          id: freeName(["billing", "analytics", "shipping", "audit"], state.groups),
          topic: topic.id,
          members: 1,
        },
      }),
    topic && {
      label: "Add a consumer group 30 days later",
      note: `it reads what ${topic.id} has retained`,
      disabled: full("groups"),
      run: () => addLateGroup(player, { id: freeName(["audit"], state.groups), topic: topic.id, members: 1 }),
    },
    topic && state.brokers.length > topic.rf ? bind(player, [spread(topic)]) : undefined,
    broker && remove(`broker:${broker.id}`, "its replicas are first reassigned to the other brokers"),
    producer && remove(`prod:${producer.id}`, "its records stay in the log"),
    group && remove(`group:${group.id}`, "the records stay in the log"),
    topic && {
      ...remove(`part:${topic.id}/${topic.partitions.length - 1}`, ""),
      label: "Remove a partition",
      disabled: CANNOT_REMOVE_PARTITIONS,
    },
  ].flatMap((action) => action ?? []);
}
