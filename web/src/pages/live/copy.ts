import type { Group, GroupSpec, Limits, Live, Spec, Topic, TopicSpec } from "../../contract";
import { number } from "../../text/format";

export interface Copy {
  spec: Spec;
  /** One sentence for each change needed to fit the simulation's limits. Omitted configs are not reported. */
  differences: string[];
}

/**
 * Builds a spec with the brokers, topics, leaders and groups of a live cluster. No records are copied; one producer per
 * topic generates traffic instead.
 */
export function copyOf({ state, omitted }: Live, limits: Limits): Copy {
  const copier = new Copier(limits);
  const brokers = state.brokers.slice(0, copier.atMost(limits.brokers, state.brokers.length, "brokers"));
  const ids = brokers.map(({ id }) => id);
  if (ids.some((id, index) => id !== index + 1))
    copier.differences.add("Its brokers are numbered from 1, in the same order.");
  if (brokers.some(({ is_fenced }) => is_fenced))
    copier.differences.add("All its brokers are running, even if yours are down.");

  const topics = state.topics.slice(0, copier.atMost(limits.topics, state.topics.length + omitted.topics, "topics"));
  const subscribed = state.groups.filter((group) => topics.some(({ id }) => id === group.topic));
  const groups = subscribed.filter((group) => subscribed.find(({ id }) => id === group.id) === group);
  if (groups.length < subscribed.length)
    copier.differences.add("Each consumer group subscribes to only its first topic.");
  const allGroups = new Set(state.groups.map(({ id }) => id)).size + omitted.groups;
  groups.length = copier.atMost(Math.min(limits.groups, groups.length), allGroups, "consumer groups");

  const racks = brokers.flatMap(({ rack }) => (rack ? copier.name(rack) : []));
  const spec: Spec = {
    v: 1,
    name: "A copy of your cluster",
    cluster: {
      brokers: brokers.length,
      controllers: state.controller.voters.length >= 3 ? 3 : 1,
      racks: racks.length === brokers.length ? racks : undefined,
    },
    topics: topics.map((topic) => copier.topic(topic, ids)),
    producers: topics.map(({ id }, index) => ({
      id: `producer-${index + 1}`,
      topic: copier.name(id),
      note: "generated traffic",
      rate: 2,
      keys: { dist: "uniform", prefix: "key-", n: 50 },
    })),
    groups: groups.map((group) => copier.group(group)),
  };
  return { spec, differences: [...copier.differences] };
}

/** Adapts a live cluster to the simulation's limits and records each change. */
class Copier {
  readonly differences = new Set<string>();
  private readonly renamed = new Map<string, string>();

  constructor(private readonly limits: Limits) {}

  atMost(limit: number, real: number, what: string): number {
    if (real > limit) this.differences.add(`It has ${limit} of the ${number(real)} ${what}.`);
    return Math.min(limit, real);
  }

  /** Sanitizes a name that the simulation would reject. A numeric suffix keeps sanitized names unique. */
  name(real: string): string {
    if (/^(?!__)[\w.-]{1,249}$/.test(real)) return real;
    const name =
      this.renamed.get(real) ?? `${real.replace(/^_+|[^\w.-]+/g, "-").slice(0, 40)}-${this.renamed.size + 1}`;
    this.renamed.set(real, name);
    this.differences.add(`“${real}” is renamed to ${name}.`);
    return name;
  }

  /** `brokers` holds the live ids of the copied brokers. Replicas on any other broker are moved to a copied broker. */
  topic({ id, partitions, rf: realRf, min_isr }: Topic, brokers: number[]): TopicSpec {
    const rf = this.atMost(Math.min(this.limits.rf, brokers.length), realRf, `replicas of ${id}`);
    const kept = partitions.slice(0, this.atMost(this.limits.partitions, partitions.length, `partitions of ${id}`));
    const replicas = kept.map(({ leader, replicas }, index) => {
      const requested = new Set(
        [leader ?? [], replicas.map(({ id }) => id), brokers.slice(index % brokers.length), brokers].flat(),
      );
      return [...requested]
        .map((broker) => brokers.indexOf(broker) + 1)
        .filter(Boolean)
        .slice(0, rf);
    });
    return {
      id: this.name(id),
      partitions: kept.length,
      rf,
      replicas,
      config: { "min.insync.replicas": String(Math.min(min_isr, rf)) },
    };
  }

  group({ id, topic, members, is_static, config }: Group): GroupSpec {
    return {
      id: this.name(id),
      topic: this.name(topic),
      members: this.atMost(this.limits.members, members.length, `members of ${id}`),
      is_static,
      config: config["group.protocol"] === "consumer" ? { "group.protocol": "consumer" } : undefined,
    };
  }
}
