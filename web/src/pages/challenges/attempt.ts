// The user's attempt at a challenge, and the controls that the page offers. The simulation enforces the rules.

import { memberId } from "../../cluster/entities";
import { leadingIncident } from "../../cluster/incidents";
import type { Challenge, Fault, Id, State } from "../../contract";
import type { ControlKind } from "../../controls/commands";
import { faultsOf, type CommandOption } from "../../panel/faults";
import type { Player } from "../../simulation/player";
import type { View } from "../../simulation/view";
import { SECOND } from "../../text/format";

const MOVE_SHOWN_US = 1.5 * SECOND;

export interface Attempt {
  player: Player;
  view: View;
  challenge: Challenge;
  slug: string;
  /** `Infinity` if the number of moves is not limited. */
  movesLeft: number;
  /** Whether the run replays the built-in solution. */
  isSolution: boolean;
  isWon: boolean;
}

const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);

export function attemptOf(player: Player, view: View): Attempt | null {
  const { spec: { challenge } = {}, run: { scenario = "", commands = [] } = {} } = player.setup ?? {};
  if (!challenge) return null;
  return {
    player,
    view,
    challenge,
    slug: scenario,
    movesLeft: (challenge.moves ?? Infinity) - commands.filter(({ at_us }) => at_us <= view.t_us).length,
    isSolution: commands.length > 0 && commands.every((move, index) => isSame(move, challenge.solution[index])),
    isWon: view.state.ending?.expect.every(({ holds }) => holds) ?? false,
  };
}

/** Returns the option that was chosen within the last moments, unless an incident has happened since. */
export function recentOption({ player, view: { t_us, pastEvents }, challenge }: Attempt) {
  const move = player.setup?.run.commands?.findLast(({ at_us }) => at_us <= t_us && t_us < at_us + MOVE_SHOWN_US);
  if (!move || (leadingIncident(pastEvents)?.t_us ?? 0) > move.at_us) return;
  return challenge.options?.find(({ cmd }) => isSame(cmd, move.cmd));
}

export async function watchSolution({ player, challenge }: Attempt) {
  const errorMessage = await player.restart({ commands: challenge.solution, seed: undefined });
  if (!errorMessage) player.play();
  return errorMessage;
}

export function startOver({ player }: Attempt) {
  player.pause();
  return player.restart();
}

export function allowedControls({ broker_faults = [], consumer_faults = [] }: Partial<Challenge> = {}): ControlKind[] {
  return [
    ...(broker_faults.includes("crash") ? (["brokerPower"] as const) : []),
    ...(consumer_faults.includes("crash") ? (["consumerPower"] as const) : []),
    ...([...broker_faults, ...consumer_faults].includes("cut") ? (["links"] as const) : []),
  ];
}

export function allowedFaults({ broker_faults = [], consumer_faults = [] }: Challenge, state: State): CommandOption[] {
  const among = (allowed: Fault[]) => (id: Id) =>
    faultsOf(id, state).filter(({ cmd }) => (cmd.type === "fault" ? allowed.includes(cmd.fault) : allowed.length > 0));
  const consumers = state.groups.flatMap((group) => group.members.map((member) => memberId(group, member)));
  return [
    ...state.brokers.map(({ id }) => `broker:${id}`).flatMap(among(broker_faults)),
    ...consumers.flatMap(among(consumer_faults)),
  ];
}
