import { expect, test } from "@playwright/test";
import { isMirrorDestination } from "../../src/console/topics/mirror";

test("a mirror is noticed in any state, even as the effect of another problem", () => {
  for (const kind of ["running_mirrors", "failing_mirrors", "stopped_mirrors"] as const) {
    const mirror = { kind, effects: [] };
    expect(isMirrorDestination([mirror])).toBe(true);
    expect(isMirrorDestination([{ kind: "fenced_brokers", effects: [mirror] }])).toBe(true);
  }

  expect(isMirrorDestination([{ kind: "fenced_brokers", effects: [] }])).toBe(false);
});
