import { focusGroup } from "../../closeups/focus";
import { memberId } from "../../cluster/entities";
import type { Spec, State } from "../../contract";
import { Scene } from "../../frame/scene";
import { bind, faultMenu, faultsOf } from "../../panel/actions";
import { LagOfGroups } from "../../panel/lag";
import { SECOND } from "../../text/format";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import { RebalanceCosts, Owners } from "./assignment";
import { PLAYBACK, narrate } from "./narrator";
import { Order } from "./order";
import { Additions, SettingsSentence } from "./settings";
import { Assignment } from "./stage";

const SPEC: Spec = {
  v: 1,
  name: "Groups",
  stage: "groups",
  seed: 1,
  duration_us: 90 * SECOND,
  cluster: { brokers: 3, config: { "group.initial.rebalance.delay.ms": "500" } },
  topics: [{ id: "orders", partitions: 3, rf: 3 }],
  // Use round-robin, so that lag reflects the consumers and not the key distribution.
  producers: [
    { id: "Orders", topic: "orders", rate: 3, keys: { dist: "none" }, config: { partitioner: "round_robin" } },
  ],
  groups: [
    {
      id: "billing",
      topic: "orders",
      members: 3,
      commit: "auto",
      process_us: 200_000,
      config: { "auto.commit.interval.ms": "3000", "max.poll.records": "5", "max.poll.interval.ms": "20000" },
    },
  ],
};

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: SPEC, t_us: 12 * SECOND }, PLAYBACK);
  const group = player.view.value && focusGroup(player.view.value.state, [player.selected.value ?? ""]);
  return (
    <Scene
      player={player}
      title="Groups"
      claims={["one partition, one consumer"]}
      narration={(view) => narrate(view).text}
      stage={(view) => <Assignment view={view} highlight={narrate(view).highlight} />}
      settings={() => group && <SettingsSentence group={group} player={player} />}
      controls={({ state }) => group && <Additions state={state} group={group} player={player} />}
      faults={({ state }) => faults(state, player)}
      panel={(view) => (
        <>
          {group && <Owners group={group} t_us={view.t_us} player={player} />}
          <LagOfGroups view={view} length_us={player.length_us.value} hasThreshold />
          {group && <RebalanceCosts group={group} past={view.pastEvents} spec={player.setup?.spec} />}
        </>
      )}
      extras={(view) =>
        group && view.state.producers[0] && <Order group={group} producer={view.state.producers[0]} player={player} />
      }
      hasLedger={false}
    />
  );
}

/**
 * Returns the fault menu for the selected consumer. If no consumer is selected, the menu targets the last healthy
 * consumer that owns partitions, and also offers to replace it and to heal each faulty consumer.
 */
function faults(state: State, player: Player) {
  if (player.selected.value?.startsWith("cons:")) return faultMenu(state, player);
  const group = focusGroup(state, [player.selected.value ?? ""]);
  if (!group) return [];
  const healthy = group.members.findLast(({ faults, assigned }) => faults.length === 0 && assigned.length > 0);
  const healActions = group.members
    .filter(({ faults }) => faults.length > 0)
    .flatMap((member) => faultsOf(memberId(group, member), state).slice(0, 1));
  if (!healthy) return bind(player, healActions);
  const target = memberId(group, healthy);
  // Healthy consumers rebalance within milliseconds. To show a long rebalance, crash one consumer and add another, so
  // that the group has to wait for the dead member.
  const replacement = {
    label: `Crash ${healthy.id} and add a consumer`,
    note: "an eager rebalance then waits for the session timeout",
    run: () =>
      player.command({ type: "fault", fault: "crash", target }, { type: "add", what: "member", group: group.id }),
  };
  return [...bind(player, faultsOf(target, state)), replacement, ...bind(player, healActions)];
}
