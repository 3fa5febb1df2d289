import type { Frame, Operations, Run } from "../contract";
import { IS_SITE } from "../shell/site";
import { Connection, type SendRequest } from "./transport";
import { openSocket } from "./socket";
import { openWorker } from "./worker";

/** Connects to a new simulation. This is the only place that chooses the transport. */
export const connect = () => new Connection(IS_SITE ? openWorker : openSocket);

export type Move = Operations["go"][0];

/** Moves the simulation to a position. A long `go` request returns early, so it is repeated. */
export async function goTo(sendRequest: SendRequest, move: Move): Promise<Frame> {
  for (;;) {
    const { frame } = await sendRequest("go", move);
    if (frame.stopped !== "busy") return frame;
  }
}

/**
 * Starts a run and plays it to the end of its scenario. If the scenario exceeds `duration_us`, the state has no
 * `ending`.
 */
export async function playScenario(sendRequest: SendRequest, run: Run): Promise<Frame> {
  const { spec, limits } = await sendRequest("init", { run });
  return goTo(sendRequest, { t_us: spec.duration_us ?? limits.duration_us, stop: [{ kinds: ["scenario.ended"] }] });
}
