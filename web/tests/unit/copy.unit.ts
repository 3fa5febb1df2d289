import { expect, test } from "@playwright/test";
import type { Limits, Live, State } from "../../src/contract";
import { copyOf } from "../../src/pages/live/copy";
import { brokers, group, partial, state, topic } from "./states";

const LIMITS = partial<Limits>({ brokers: 3, topics: 2, partitions: 4, rf: 3, groups: 2, members: 5 });

const copy = (state: State, omitted = { topics: 0, groups: 0 }) => copyOf(partial<Live>({ state, omitted }), LIMITS);

test("a cluster within the limits is copied without differences", () => {
  const { spec, differences } = copy(state({ topics: [topic("orders", 4)], groups: [group("billing", "orders", 5)] }));
  expect(differences).toEqual([]);
  expect(spec).toMatchObject({
    cluster: { brokers: 3 },
    topics: [{ id: "orders", partitions: 4, rf: 3, config: { "min.insync.replicas": "2" } }],
    producers: [{ topic: "orders" }],
    groups: [{ id: "billing", topic: "orders", members: 5 }],
  });
});

test("each exceeded limit is applied and reported, counting what the server omitted", () => {
  const large = state({
    brokers: brokers(1, 2, 3, 4),
    topics: [{ ...topic("a", 5, [1, 2, 3, 4]), min_isr: 4 }, topic("b"), topic("c")],
    groups: [group("billing", "a", 6), group("audit", "c")],
  });
  const { spec, differences } = copy(large, { topics: 1000, groups: 1 });
  expect(spec.topics).toMatchObject([{ partitions: 4, rf: 3, config: { "min.insync.replicas": "3" } }, { id: "b" }]);
  expect(spec.groups).toMatchObject([{ id: "billing", members: 5 }]);
  expect(differences).toEqual([
    "It has 3 of the 4 brokers.",
    "It has 2 of the 1,003 topics.",
    "It has 1 of the 3 consumer groups.",
    "It has 3 of the 4 replicas of a.",
    "It has 4 of the 5 partitions of a.",
    "It has 5 of the 6 members of billing.",
  ]);
});

test("brokers are renumbered, and the leader becomes the first replica", () => {
  const { spec, differences } = copy(state({ brokers: brokers(0, 10, 20), topics: [topic("a", 1, [20, 0], 0)] }));
  expect(spec.topics).toMatchObject([{ replicas: [[1, 3]] }]);
  expect(differences).toEqual(["Its brokers are numbered from 1, in the same order."]);
});

test("the replicas of an omitted broker are spread over the others", () => {
  const { spec } = copy(state({ brokers: brokers(1, 2, 3, 4), topics: [topic("a", 4, [4], null)] }));
  expect(spec.topics).toMatchObject([{ replicas: [[1], [2], [3], [1]] }]);
});

test("invalid names stay distinct, and references follow them", () => {
  const { spec } = copy(state({ topics: [topic("__a")], groups: [group("x y", "__a"), group("x/y", "__a")] }));
  expect(spec.topics).toMatchObject([{ id: "-a-1" }]);
  expect(spec.producers).toMatchObject([{ topic: "-a-1" }]);
  expect(spec.groups).toMatchObject([
    { id: "x-y-2", topic: "-a-1" },
    { id: "x-y-3", topic: "-a-1" },
  ]);
});

test("a group keeps only its first topic", () => {
  const groups = [group("billing", "a"), group("billing", "b")];
  const { spec, differences } = copy(state({ topics: [topic("a"), topic("b")], groups }));
  expect(spec.groups).toMatchObject([{ topic: "a" }]);
  expect(differences).toEqual(["Each consumer group subscribes to only its first topic."]);
});

test("racks are copied only if every broker has one", () => {
  const east = { id: 1, rack: "east" };
  expect(copy(state({ brokers: [east, { id: 2, rack: "west" }] })).spec.cluster?.racks).toEqual(["east", "west"]);
  expect(copy(state({ brokers: [east, { id: 2 }] })).spec.cluster?.racks).toBeUndefined();
});
