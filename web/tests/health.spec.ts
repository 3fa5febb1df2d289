// Tests the live page's health summary for cluster states that are hard to reproduce. These need no browser.

import { expect, test } from "@playwright/test";
import type { Broker, Live, Partition } from "../src/contract";
import { assessHealth } from "../src/pages/live/health";

interface ClusterProblem {
  active?: null;
  second?: Partial<Broker>;
  partitions?: Partial<Partition>[];
  /** The value of `OfflinePartitionsCount`, which includes internal topics. */
  offline?: number;
}

/** Returns the summary for three brokers and one topic. The state has only the fields that `assessHealth` reads. */
function healthTextFor({ active, second, partitions = [{}], offline = 0 }: ClusterProblem): string {
  const ids = [1, 2, 3];
  const healthy = { leader: 1, isr: ids, replicas: ids.map((id) => ({ id })) };
  const state = {
    controller: { active: active === null ? null : 1 },
    brokers: ids.map((id) => ({ id, is_running: true, is_fenced: false, ...(id === 2 && second) })),
    topics: [
      { id: "orders", rf: 3, min_isr: 2, partitions: partitions.map((change, id) => ({ id, ...healthy, ...change })) },
    ],
    groups: [],
    metrics: [{ id: "OfflinePartitionsCount", value: offline }],
  };
  return assessHealth({ state, omitted: { partitions: 0 } } as unknown as Live).text.join(" ");
}

test("the health summary reports the most severe problem", () => {
  const [short, below, offline] = [{ isr: [1, 3] }, { isr: [1] }, { leader: null, isr: [] }];
  const cases: [ClusterProblem, string][] = [
    [{}, "Your cluster is healthy."],
    [{ second: { is_running: false } }, "Broker 2 is not responding to this node."],
    [{ partitions: [short, short] }, "2 partitions are under-replicated. Reads and writes still succeed."],
    [{ partitions: [short, below] }, "1 partition is below min.insync.replicas. Writes with acks=all are rejected."],
    [{ partitions: [below, offline], offline: 9 }, "9 partitions are offline, 8 of them internal. Produce and fetch"],
    [{ offline: 9 }, "9 internal partitions are offline."],
    [{ second: { is_fenced: true } }, "Broker 2 is down. No partition is affected."],
    [{ second: { is_fenced: true }, partitions: [offline] }, "Broker 2 is down. 1 partition is offline."],
    [{ active: null, partitions: [offline] }, "This node cannot reach an active KRaft controller."],
  ];
  for (const [problem, words] of cases) expect(healthTextFor(problem)).toContain(words);
});
