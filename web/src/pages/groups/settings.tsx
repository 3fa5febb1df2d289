import { assignorOf } from "../../closeups/member-status";
import type { Command, Group, State } from "../../contract";
import { amounts, milliseconds, partitionCounts, processingTimes } from "../../controls/choices";
import { Menu } from "../../controls/menu";
import { Setting } from "../../controls/setting";
import { duration } from "../../text/format";
import { change, setter } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { protocolOf, PROTOCOLS, type Protocol } from "./protocols";

export function SettingsSentence({ group, player }: { group: Group; player: Player }) {
  const { config, offsets } = group;
  const [target, protocol] = [`group:${group.id}`, protocolOf(config)];
  const { assignorKey, assignors } = PROTOCOLS[protocol];
  const set = (key: string) => setter(player, target, key);
  const protocols = Object.entries(PROTOCOLS).map(([value, { label, note }]) => ({
    value: value as Protocol,
    label,
    note,
  }));
  const switchTo = (next: Protocol) => {
    const changed = Object.entries(PROTOCOLS[next].config).filter(([key, value]) => config[key] !== value);
    return change(player, ...changed.map(([key, value]): Command => ({ type: "set", target, key, value })));
  };
  return (
    <>
      <p>
        Group {group.id} has{" "}
        <Setting
          name="Consumers"
          value={group.members.length}
          choices={amounts(0, 12, "consumer")}
          onChange={set("members")}
        />{" "}
        for{" "}
        <Setting
          name="Partitions"
          value={offsets.length}
          choices={partitionCounts(offsets.length)}
          onChange={setter(player, `topic:${group.topic}`, "partitions")}
        />
        , the{" "}
        <Setting name="Assignor" value={assignorOf(group) ?? ""} choices={assignors} onChange={set(assignorKey)} />{" "}
        assignor and <Setting name="Protocol" value={protocol} choices={protocols} onChange={switchTo} /> rebalances.
      </p>
      <p>
        Processing takes{" "}
        <Setting
          name="Processing time"
          value={group.process_us ?? 0}
          choices={processingTimes(group.process_us ?? 0)}
          onChange={set("process_us")}
        />{" "}
        per record. The session timeout is{" "}
        {protocol === "consumer" ? (
          duration(group.session_us)
        ) : (
          <Setting
            name="Session timeout"
            value={String(group.session_us / 1000)}
            choices={milliseconds(6_000, 10_000, 45_000)}
            onChange={set("session.timeout.ms")}
          />
        )}{" "}
        (<code>{protocol === "consumer" && "group.consumer."}session.timeout.ms</code>, 45 s by default in Kafka).
      </p>
    </>
  );
}

const NEWCOMERS = [
  { id: "audit", reset: "earliest", from: "the earliest offset" },
  { id: "shipping", reset: "latest", from: "the latest offset" },
];

export function Additions({ state, group, player }: { state: State; group: Group; player: Player }) {
  const groups = NEWCOMERS.map(({ id, reset, from }) => {
    const spec = {
      id,
      topic: group.topic,
      members: 1,
      process_us: 100_000,
      config: { "auto.offset.reset": reset, "max.poll.records": "5" },
    };
    return state.groups.some((other) => other.id === id)
      ? {
          label: `Remove ${id}`,
          note: "other groups are not affected",
          run: () => change(player, { type: "remove", target: `group:${id}` }),
        }
      : {
          label: `${id}, starting at ${from}`,
          note: `auto.offset.reset=${reset}`,
          run: () => change(player, { type: "add", what: "group", spec }),
        };
  });
  return (
    <Menu appearance="button" items={groups}>
      Add a group
    </Menu>
  );
}
