import { brokerOf } from "../../closeups/replica-status";
import { partitionsOf } from "../../cluster/entities";
import type { Command, Id, State } from "../../contract";
import type { Action } from "../../controls/action";
import { faultMenu } from "../../panel/actions";
import { SECOND } from "../../text/format";
import { firstError } from "../../simulation/change";
import type { ActionResult, Player } from "../../simulation/player";

/** An upper bound on the time a response takes from the leader to the producer. */
const RESPONSE_US = 20_000;

/**
 * Returns this scene's experiments, followed by the common faults. The experiments are offered only while nothing is
 * selected and the partition has a leader without faults.
 */
export function faults(state: State, player: Player): Action[] {
  const [partition, producer, common] = [
    partitionsOf(state)[0]?.partition,
    state.producers[0],
    faultMenu(state, player),
  ];
  const isHealthy = (id: number | null) => brokerOf(state, id)?.faults.length === 0;
  if (!partition || !producer || player.selected.value || !isHealthy(partition.leader)) return common;
  const followers = partition.replicas
    .filter(({ id }) => id !== partition.leader && isHealthy(id))
    .map(({ id }) => `broker:${id}`);
  const last = followers.at(-1);
  const experiments: (Action | false)[] = [
    {
      label: "Crash the leader before replication",
      note: "three records reach only the leader; try each acks setting",
      run: () => crashBeforeReplication(player, `broker:${partition.leader}`, producer.id),
    },
    last !== undefined && {
      label: "Isolate a follower",
      note: "it leaves the ISR after replica.lag.time.max.ms",
      run: () => player.command(isolate(last)),
    },
    followers.length > 1 && {
      label: "Crash all followers",
      note: "min.insync.replicas decides whether writes continue",
      run: () => player.command(...followers.map(crash)),
    },
  ];
  return [...experiments.filter((action) => action !== false), ...common];
}

const crash = (target: Id): Command => ({ type: "fault", fault: "crash", target });
const isolate = (target: Id): Command => ({ type: "fault", fault: "cut", target, from: "brokers" });

/**
 * Followers replicate a record within milliseconds, so the user cannot crash the leader in time by hand. This function
 * therefore isolates the leader from its followers, sends records to it, and then crashes it.
 */
function crashBeforeReplication(player: Player, leader: Id, prod: string): ActionResult {
  return firstError(
    player.command(isolate(leader), { type: "send", prod, count: 3 }),
    player.advance(SECOND, [{ kinds: ["log.appended"] }]),
    player.advance(RESPONSE_US),
    player.command(crash(leader)),
  );
}
