import { expect, test } from "@playwright/test";
import type { TimelineEvent } from "../../src/console/api/schema";
import { rewind, rewindMembers } from "../../src/pages/live/rewind";
import { brokers, group, partial, state, topic } from "./states";

const event = (kind: string, d = {}, on = "part:a/0") => partial<TimelineEvent>({ kind, on, d });
const NOW = state({ topics: [topic("a", 2), topic("b")], groups: [group("billing", "a")] });
const partitionBefore = (...events: TimelineEvent[]) => rewind(NOW, events).topics[0]?.partitions[0];

test("a broker's failure and its return are undone", () => {
  const failure = [
    event("broker.fenced", {}, "broker:2"),
    event("leader.elected", { from: 2, to: 1, epoch: 1 }),
    event("isr.shrunk", { broker: 2 }),
  ];
  const recovery = [event("broker.unfenced", {}, "broker:2"), event("isr.expanded", { broker: 2 })];
  expect(rewind(NOW, recovery).brokers[1]?.is_fenced).toBe(true);
  expect(partitionBefore(...recovery)).toMatchObject({ leader: 1, isr: [1, 3] });
  expect(rewind(NOW, [...failure, ...recovery]).brokers[1]?.is_fenced).toBe(false);
  expect(partitionBefore(...failure, ...recovery)).toMatchObject({ leader: 2, isr: [1, 3, 2] });
});

test("a broker that restarted without being fenced was not fenced before", () => {
  const restart = [event("broker.started", {}, "broker:1"), event("broker.unfenced", {}, "broker:1")];
  expect(rewind(NOW, restart).brokers[0]?.is_fenced).toBe(false);
  expect(rewind(state({ topics: [topic("a", 1, [1], null)] }), restart).brokers[0]?.is_fenced).toBe(true);
});

test("a partition without a leader is restored, and the failure of one replica is ignored", () => {
  expect(partitionBefore(event("leader.elected", { from: null, to: 1, epoch: 2 }))?.leader).toBeNull();
  expect(partitionBefore(event("part.offline", { from: 3, to: null, epoch: 1 }))?.leader).toBe(3);
  expect(partitionBefore(event("part.offline"))?.leader).toBe(1);
});

test("a reassignment is undone in two steps", () => {
  const started = event("reassignment.started", { from: "1,2,4", to: "1,2,3,4" });
  const finished = event("reassignment.finished", { from: "1,2,3,4", to: "1,2,3" });
  expect(partitionBefore(finished)).toMatchObject({ replicas: brokers(1, 2, 3, 4), removing: [4] });
  expect(partitionBefore(started, finished)).toMatchObject({ replicas: brokers(1, 2, 4), removing: [] });
});

test("a group regains the members that have left, and loses those that have joined", () => {
  const now = state({ groups: [{ id: "g", members: [{ id: "old" }, { id: "new" }] }] });
  const change = (kind: string, member: string) => event(`member.${kind}`, { member }, "group:g");
  const events = [
    change("expired", "gone"),
    change("joined", "brief"),
    change("left", "brief"),
    change("joined", "new"),
  ];
  expect(rewindMembers(now, events).get("group:g")).toEqual(new Set(["old", "gone"]));
});

test("later topics and partitions are left out, and so are the groups of now", () => {
  const past = rewind(NOW, [
    event("topic.resized", { old: 1, new: 2 }, "topic:a"),
    event("topic.created", {}, "topic:b"),
  ]);
  expect(past).toMatchObject({ topics: [{ id: "a", partitions: [{ id: 0 }] }], groups: [] });
});
