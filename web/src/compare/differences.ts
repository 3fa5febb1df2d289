// Describes the differences between two states.

import { brokerProblem, partitionsOf, registryProblem } from "../cluster/entities";
import type { Config, Id, State } from "../contract";
import { count, number } from "../text/format";

/** A statement about one entity in a state. */
interface Claim {
  highlight: Id;
  /** Together with `highlight`, identifies the corresponding claim in the other state. */
  aspect: string;
  description: string;
  /** Set for counters that change with every record. */
  amount?: number;
  isSetting?: boolean;
}

export interface Difference {
  highlight: Id;
  own: string;
  other: string;
  /** Whether the runs differ only in a running total or in a setting. */
  isMinor: boolean;
}

/** Counters that differ by at most this many records count as equal, because message timing alone can cause that. */
const JITTER = 3;

/** Returns the differences, most severe first. */
export function differences(own: State, other: State): Difference[] {
  const others = new Map(claims(other).map((claim) => [`${claim.highlight} ${claim.aspect}`, claim]));
  return claims(own).flatMap(({ highlight, aspect, description, amount, isSetting }) => {
    const counterpart = others.get(`${highlight} ${aspect}`);
    const isNear = amount !== undefined && Math.abs(amount - (counterpart?.amount ?? 0)) <= JITTER;
    return !counterpart || counterpart.description === description || isNear
      ? []
      : { highlight, own: description, other: counterpart.description, isMinor: amount !== undefined || !!isSetting };
  });
}

function claims(state: State): Claim[] {
  const { ledger, registry } = state;
  const claim = (highlight: Id, aspect: string, description: string, amount?: number) => ({
    highlight,
    aspect,
    description,
    amount,
  });
  const of =
    <T extends { highlight: Id }>(entities: T[]) =>
    (aspect: string, description: (entity: T) => string, amount?: (entity: T) => number) =>
      entities.map((entity) => claim(entity.highlight, aspect, description(entity), amount?.(entity)));
  const withHighlight = <T extends { id: string | number }>(kind: string, entities: T[]) =>
    entities.map((it) => ({ ...it, highlight: `${kind}:${it.id}` }));
  const [topics, producers, groups] = [
    withHighlight("topic", state.topics),
    withHighlight("prod", state.producers),
    withHighlight("group", state.groups),
  ];
  const logs = partitionsOf(state).map(({ part, topic, partition }) => ({
    ...partition,
    highlight: `part:${part}`,
    name: `P${partition.id}${topics.length > 1 ? ` of ${topic.id}` : ""}`,
  }));
  const [partitionClaims, groupClaims] = [of(logs), of(groups)];
  const some = (amount: number, noun: string) => (amount === 0 ? `no ${noun}s` : count(amount, noun));
  const records = (amount: number) => some(amount, "record");
  const settings = ({ highlight, id, config }: { highlight: Id; id: string; config: Config }) =>
    Object.entries(config).map(([key, value]) => ({
      ...claim(highlight, key, `${id} has ${key}=${value}`),
      isSetting: true,
    }));
  return [
    ...partitionClaims(
      "lost",
      ({ name, lost }) => `${name} has lost ${lost.length > 0 ? "acknowledged records" : "no acknowledged records"}`,
    ),
    claim("cluster", "twice", `the brokers have appended ${records(ledger.stored_twice)} twice`),
    ...groupClaims("skipped", ({ id, skipped }) => `${id} has skipped ${records(skipped)}`),
    ...of(groups.filter(({ external }) => external))(
      "applied",
      ({ external, applied_twice }) => `${external} has ${some(applied_twice, "duplicate")}`,
    ),
    ...of(groups.filter(({ schema }) => schema))(
      "poisoned",
      ({ id, deserialization_errors }) => `${id} has had ${some(deserialization_errors, "deserialization error")}`,
    ),
    ...groupClaims("discarded", ({ id, discarded }) => `${id} has skipped ${some(discarded, "poison pill")}`),
    ...groupClaims(
      "dead",
      ({ id, dead_lettered }) => `${id} has sent ${records(dead_lettered)} to a dead letter topic`,
    ),
    ...(registry
      ? [
          claim("registry", "rejected", `Schema Registry has rejected ${registry.rejection ? "a" : "no"} schema`),
          claim(
            "registry",
            "versions",
            `Schema Registry has ${some(registry.subjects.flatMap(({ versions }) => versions).length, "schema version")}`,
          ),
          claim("registry", "health", `Schema Registry is ${registryProblem(registry) ? "unavailable" : "available"}`),
          claim("registry", "level", `the compatibility level is ${registry.compatibility}`),
        ]
      : []),
    ...of(withHighlight("txn", state.transactions))(
      "aborted",
      ({ id, aborted }) => `${id} has ${some(aborted, "aborted transaction")}`,
    ),
    ...groupClaims("order", ({ id, out_of_order }) => `${id} has processed ${records(out_of_order)} out of order`),
    ...partitionClaims("leader", ({ name, leader }) =>
      leader === null ? `${name} is offline` : `Broker ${leader} leads ${name}`,
    ),
    ...of(withHighlight("broker", state.brokers))(
      "health",
      (it) =>
        `Broker ${it.id} is ${it.is_running ? (it.faults.some(({ fault }) => fault === "deaf") ? "receiving no responses" : (brokerProblem(it) ?? "running")) : "down"}`,
    ),
    ...partitionClaims("isr", ({ name, isr }) => `${name} has ${count(isr.length, "in-sync replica")}`),
    ...groupClaims(
      "lag",
      ({ id, lag }) => `${id} has a lag of ${number(lag)}`,
      ({ lag }) => lag ?? 0,
    ),
    ...of(producers)(
      "acked",
      ({ id, acked }) => `${id} has received acks for ${records(acked)}`,
      ({ acked }) => acked,
    ),
    ...groupClaims("again", ({ id, duplicates }) => `${id} has had ${records(duplicates)} redelivered`),
    ...groupClaims(
      "processed",
      ({ id, processed }) => `${id} has processed ${records(processed)}`,
      ({ processed }) => processed,
    ),
    ...partitionClaims(
      "end",
      ({ name, leo }) => `the log end offset of ${name} is ${number(leo)}`,
      ({ leo }) => leo,
    ),
    ...partitionClaims("start", ({ name, start }) => `${name} starts at offset ${start}`),
    ...of(topics)("partitions", ({ id, partitions }) => `${id} has ${count(partitions.length, "partition")}`),
    ...groupClaims("members", ({ id, members }) => `${id} has ${count(members.length, "consumer")}`),
    ...groupClaims("rebalances", ({ id, rebalances }) => `${id} has had ${some(rebalances, "rebalance")}`),
    ...groups.flatMap((group) =>
      group.offsets.flatMap(({ id, owner, from }) =>
        owner && from
          ? claim(`cons:${group.id}/${owner}`, `P${id}`, `${owner} of ${group.id} reads P${id} from Broker ${from}`)
          : [],
      ),
    ),
    ...(["broker", "topic", "producer", "group"] as const).map((kind) =>
      claim("cluster", kind, `the run has ${count(state[`${kind}s`].length, kind)}`),
    ),
    ...groupClaims(
      "txn",
      ({ id, is_transactional }) => `${id} ${is_transactional ? "uses" : "does not use"} transactions`,
    ),
    ...[...topics, ...producers, ...groups].flatMap(settings),
  ];
}
