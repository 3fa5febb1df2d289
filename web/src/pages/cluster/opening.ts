// The scene opens with records already in the logs, at the moment when the producer sends the tracked record.

import { clusterPlayback, ROUND_US } from "../../cluster/narrator";
import { PLATFORM_SPEC } from "../../cluster/spec";
import type { Filter, Run } from "../../contract";
import type { Connection } from "../../simulation/transport";
import { goTo } from "../../simulation/connect";
import { Simulation, type Snapshot } from "../../simulation/simulation";

const TRACKED_PRODUCER = "Orders";
export const PLAYBACK = clusterPlayback(TRACKED_PRODUCER);
export const RUN: Run = { v: 1, spec: PLATFORM_SPEC };
export const DEPARTURE: Filter[] = [{ kinds: ["producer.request"], d: { prod: TRACKED_PRODUCER } }];

/** Records the opening snapshot at build time. The static site shows it while the engine loads. */
export async function recordOpening(connect: () => Connection): Promise<Snapshot> {
  const sim = new Simulation(PLAYBACK, undefined, connect);
  await sim.begin(RUN);
  await goTo(sim.sendRequest, { t_us: ROUND_US });
  const view = await sim.view(await goTo(sim.sendRequest, { t_us: 2 * ROUND_US, stop: DEPARTURE }), false);
  return { setup: sim.setup.value, view };
}
