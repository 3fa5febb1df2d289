import type { Frame, Operations, Run, Step } from "../contract";
import { IS_SITE } from "../shell/site";
import { Connection, RejectedError, type SendRequest } from "./transport";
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
 * Moves to a scenario step that starts by `until_us`. A step without text leaves no event, so it stands for the next
 * step that has one, or for the end.
 */
export async function goToStep(sendRequest: SendRequest, steps: Step[], id: string, until_us: number): Promise<Frame> {
  const index = steps.findIndex((step) => step.id === id);
  if (index < 0) throw new RejectedError(`The link names the step “${id}”, which this run does not have.`);
  const narrated = steps.slice(index).find(({ text }) => text);
  const stop = [narrated ? { kinds: ["scenario.step"], d: { id: narrated.id } } : { kinds: ["scenario.ended"] }];
  const [past] = (await sendRequest("events", { list: stop, limit: 1 })).events;
  if (past) return goTo(sendRequest, { t_us: past.t_us, seq: past.seq });
  const frame = await goTo(sendRequest, { t_us: until_us, stop });
  if (frame.stopped !== "event") throw new RejectedError("This run does not reach the linked step.");
  return frame;
}

/**
 * Starts a run and plays it to the end of its scenario. If the scenario exceeds `duration_us`, the state has no
 * `ending`.
 */
export async function playScenario(sendRequest: SendRequest, run: Run): Promise<Frame> {
  const { spec, limits } = await sendRequest("init", { run });
  return goTo(sendRequest, { t_us: spec.duration_us ?? limits.duration_us, stop: [{ kinds: ["scenario.ended"] }] });
}
