// Where two states differ, in words.

import { brokerTrouble, partitionsOf } from "../cluster/things";
import type { Config, Id, State } from "../contract";
import { count } from "../words/format";

/** A sentence about one thing of a state. */
interface Claim {
  ink: Id;
  /** With `ink`, it finds the same claim of another state. */
  aspect: string;
  says: string;
  /** Given for a number that moves with each record. */
  amount?: number;
}

export interface Difference {
  ink: Id;
  own: string;
  other: string;
}

/** Two runs are so many records apart just because their messages take other times. */
const JITTER = 3;

/** The gravest first. */
export function differences(own: State, other: State): Difference[] {
  const others = new Map(claims(other).map((claim) => [`${claim.ink} ${claim.aspect}`, claim]));
  return claims(own).flatMap(({ ink, aspect, says, amount }) => {
    const twin = others.get(`${ink} ${aspect}`);
    const isNear = amount !== undefined && Math.abs(amount - (twin?.amount ?? 0)) <= JITTER;
    return !twin || twin.says === says || isNear ? [] : { ink, own: says, other: twin.says };
  });
}

function claims(state: State): Claim[] {
  const { ledger } = state;
  const claim = (ink: Id, aspect: string, says: string, amount?: number) => ({ ink, aspect, says, amount });
  const of =
    <T extends { ink: Id }>(things: T[]) =>
    (aspect: string, says: (thing: T) => string, amount?: (thing: T) => number) =>
      things.map((thing) => claim(thing.ink, aspect, says(thing), amount?.(thing)));
  const inked = <T extends { id: string | number }>(kind: string, things: T[]) => things.map((it) => ({ ...it, ink: `${kind}:${it.id}` }));
  const [topics, producers, groups] = [inked("topic", state.topics), inked("prod", state.producers), inked("group", state.groups)];
  const logs = partitionsOf(state).map(({ part, topic, partition }) => ({
    ...partition,
    ink: `part:${part}`,
    name: `P${partition.id}${topics.length > 1 ? ` of ${topic.id}` : ""}`,
  }));
  const [ofLogs, ofGroups] = [of(logs), of(groups)];
  const records = (amount: number) => (amount === 0 ? "no record" : count(amount, "record"));
  const settings = ({ ink, id, config }: { ink: Id; id: string; config: Config }) =>
    Object.entries(config).map(([key, value]) => claim(ink, key, `${id} has ${key}=${value}`));
  return [
    ...ofLogs("lost", ({ name, lost }) => `${name} has lost ${lost.length > 0 ? "acknowledged records" : "no acknowledged record"}`),
    claim("cluster", "twice", `the brokers have stored ${records(ledger.stored_twice)} twice`),
    ...ofGroups("skipped", ({ id, skipped }) => `${id} has skipped ${records(skipped)}`),
    ...ofGroups("order", ({ id, out_of_order }) => `${id} has processed ${records(out_of_order)} out of order`),
    ...ofLogs("leader", ({ name, leader }) => (leader === null ? `${name} is offline` : `Broker ${leader} leads ${name}`)),
    ...of(inked("broker", state.brokers))(
      "health",
      (it) => `Broker ${it.id} is ${it.is_running ? (brokerTrouble(it) ?? "at work") : "down"}`,
    ),
    ...ofLogs("isr", ({ name, isr }) => `${name} has ${count(isr.length, "replica")} in sync`),
    ...ofGroups(
      "lag",
      ({ id, lag }) => `${id} is ${lag ? `${records(lag)} behind` : "up to date"}`,
      ({ lag }) => lag ?? 0,
    ),
    ...of(producers)(
      "acked",
      ({ id, acked }) => `${id} has heard “written” for ${records(acked)}`,
      ({ acked }) => acked,
    ),
    ...ofGroups("again", ({ id, duplicates }) => `${id} has read ${records(duplicates)} again`),
    ...ofGroups(
      "processed",
      ({ id, processed }) => `${id} has processed ${records(processed)}`,
      ({ processed }) => processed,
    ),
    ...ofLogs(
      "end",
      ({ name, leo }) => `${name} has taken ${records(leo)}`,
      ({ leo }) => leo,
    ),
    ...ofLogs("start", ({ name, start }) => `${name} starts at offset ${start}`),
    ...of(topics)("partitions", ({ id, partitions }) => `${id} has ${count(partitions.length, "partition")}`),
    ...ofGroups("members", ({ id, members }) => `${id} has ${count(members.length, "consumer")}`),
    ...ofGroups("rebalances", ({ id, rebalances }) => `${id} has had ${count(rebalances, "rebalance")}`),
    ...groups.flatMap((group) =>
      group.offsets.flatMap(({ id, owner, from }) =>
        owner && from ? claim(`cons:${group.id}/${owner}`, `P${id}`, `${owner} of ${group.id} reads P${id} from Broker ${from}`) : [],
      ),
    ),
    ...(["broker", "topic", "producer", "group"] as const).map((kind) =>
      claim("cluster", kind, `the run has ${count(state[`${kind}s`].length, kind)}`),
    ),
    ...[...topics, ...producers, ...groups].flatMap(settings),
  ];
}
