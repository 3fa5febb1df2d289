import type { Command, Id, Keys } from "../contract";
import type { SendCommands } from "../controls/commands";
import type { ActionResult, Player } from "./player";

const APPLY_DELAY_US = 300_000;

/**
 * Executes commands. If playback is paused, also advances the clock briefly so that the cluster can apply the change.
 */
export async function change(player: Player, ...commands: Command[]): ActionResult {
  return (await player.command(...commands)) ?? (player.isPlaying.value ? null : player.advance(APPLY_DELAY_US));
}

/**
 * Connects the controls inside the drawings to a player. A fault does not advance a paused run, so that the user can
 * step through its effects.
 */
export const commandsFor =
  (player: Player): SendCommands =>
  async (...commands) => {
    const isFault = commands.some(({ type }) => type === "fault" || type === "heal");
    const errorMessage = await (isFault ? player.command(...commands) : change(player, ...commands));
    if (errorMessage) player.notice.value = errorMessage;
  };

/** Returns an `onChange` handler that sets `key` on `target`. */
export const setter = (player: Player, target: Id, key: string) => (value: string | number | boolean | Keys) =>
  change(player, { type: "set", target, key, value });

/**
 * Returns the first error of several actions. Actions queued together run in order, with no playback in between. An
 * error does not cancel the later ones.
 */
export const firstError = async (...moves: ActionResult[]): ActionResult =>
  (await Promise.all(moves)).find(Boolean) ?? null;
