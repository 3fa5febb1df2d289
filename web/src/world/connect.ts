import type { Frame, Operations } from "../contract";
import { IS_SITE } from "../shell/site";
import { Connection, type Ask } from "./carrier";
import { openSocket } from "./socket";
import { openWorker } from "./worker";

/** Opens a world. This is the one place that chooses the carrier. */
export const connect = () => new Connection(IS_SITE ? openWorker : openSocket);

export type Move = Operations["go"][0];

/** Makes a whole move: a world cuts long ones short, and is asked again for as long as the move `isWanted`. */
export async function travel(ask: Ask, move: Move, isWanted = () => true): Promise<Frame> {
  for (;;) {
    const { frame } = await ask("go", move);
    if (frame.stopped !== "busy" || !isWanted()) return frame;
  }
}
