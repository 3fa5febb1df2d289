// The scene opens with records in the logs, at the moment when the followed record leaves its producer.

import { clusterDirector, ROUND_US } from "../../cluster/narrator";
import { CLUSTER_SPEC } from "../../cluster/spec";
import type { Filter, Run } from "../../contract";
import type { Connection } from "../../world/carrier";
import { travel } from "../../world/connect";
import { World, type Still } from "../../world/world";

const HERO = "Orders";
export const DIRECTOR = clusterDirector(HERO);
export const RUN: Run = { v: 1, spec: CLUSTER_SPEC };
export const DEPARTURE: Filter[] = [{ kinds: ["producer.request"], d: { prod: HERO } }];

/** The static site brings that moment along. Its first sentence is read while the engine loads. */
export async function recordOpening(connect: () => Connection): Promise<Still> {
  const world = new World(DIRECTOR, undefined, connect);
  await world.begin(RUN);
  await travel(world.ask, { t_us: ROUND_US });
  const view = await world.view(await travel(world.ask, { t_us: 2 * ROUND_US, stop: DEPARTURE }), false);
  return { setup: world.setup.value, view };
}
