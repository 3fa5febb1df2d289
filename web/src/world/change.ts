import type { Command, Id, Keys } from "../contract";
import type { Outcome, Player } from "./player";

const SETTLE_US = 300_000;

/** A change is a request to the cluster, and takes a moment. A paused clock moves on by that moment, so that one sees the result. */
export async function change(player: Player, ...commands: Command[]): Outcome {
  return (await player.command(...commands)) ?? (player.isPlaying.value ? null : player.advance(SETTLE_US));
}

/** What a word of a settings sentence does with its new value. */
export const setter = (player: Player, target: Id, key: string) => (value: string | number | boolean | Keys) =>
  change(player, { type: "set", target, key, value });

/** The first refusal of some moves. Moves that are asked for together are made in order, and playing does not come between them. */
export const inTurn = async (...moves: Outcome[]): Outcome => (await Promise.all(moves)).find(Boolean) ?? null;
