import type { Group, Keys, Producer } from "../../contract";
import { Setting } from "../../controls/setting";
import { Facts, Section } from "../../panel/facts";
import { change } from "../../simulation/change";
import type { Player } from "../../simulation/player";

/** A small key space, so that two records with the same key are often pending at once. */
const KEYS: Keys = { dist: "uniform", prefix: "user-", n: 8 };

const ROUTINGS = [
  { value: "keyless", label: "round-robin, without keys", note: "records are spread evenly" },
  { value: "hashed", label: "by key", note: "records with the same key stay in order" },
  { value: "scattered", label: "round-robin, ignoring keys", note: "records with the same key can be reordered" },
] as const;

type Routing = (typeof ROUTINGS)[number]["value"];

const routingOf = ({ keys, config }: Producer): Routing =>
  keys.dist === "none" ? "keyless" : config.partitioner === "round_robin" ? "scattered" : "hashed";

/** Shows how many records the group processed out of send order. */
export function Order({ group, producer, player }: { group: Group; producer: Producer; player: Player }) {
  const [target, routing] = [`prod:${producer.id}`, routingOf(producer)];
  const route = (next: Routing) =>
    change(
      player,
      { type: "set", target, key: "partitioner", value: next === "hashed" ? "murmur2" : "round_robin" },
      { type: "set", target, key: "keys", value: next === "keyless" ? { dist: "none" } : KEYS },
    );
  return (
    <Section title="Ordering">
      <p>
        Order is guaranteed only within a partition. Records are partitioned{" "}
        <Setting<Routing> name="Routing" value={routing} choices={ROUTINGS} onChange={route} />.
      </p>
      <Facts
        rows={[
          { name: "Reordered across partitions", value: group.overtaken, testId: "overtaken" },
          {
            name: "Reordered within a key",
            value: routing === "keyless" && group.out_of_order === 0 ? "no keys" : group.out_of_order,
            appearance: group.out_of_order > 0 ? "bad" : undefined,
            testId: "out-of-order",
          },
        ]}
      />
    </Section>
  );
}
