import { partitionsOf } from "../cluster/entities";
import type { Run, Spec, State } from "../contract";
import { SECOND } from "../text/format";
import { connect, playScenario } from "../simulation/connect";
import type { Setup } from "../simulation/simulation";

/** The maximum number of expectations in a spec. */
const MAX_EXPECTATIONS = 50;

/**
 * Converts the run into a test file for `ottla sim check`. The expectations describe the state just after `t_us`, or at
 * the end of the scenario if that is later. The run is first played in a second simulation, so that the expected values
 * come from exactly the time at which they will be checked.
 */
export async function asTest({ run, spec, limits }: Setup, t_us: number): Promise<Run> {
  const steps = spec.steps ?? [];
  const last = { id: "check", when: steps.length > 0 ? { that: `t_us > ${t_us}` } : { after_us: t_us + 1 } };
  const duration_us = Math.min(limits.duration_us, t_us + (spec.duration_us ?? 0) + SECOND);
  const testWith = (expect: Spec["expect"]): Run => ({
    v: 1,
    spec: { ...spec, duration_us, steps: [...steps, last], expect, results: [], variants: [] },
    commands: run.commands?.filter(({ at_us }) => at_us <= t_us),
  });
  const connection = connect();
  const { state } = await playScenario(connection.sendRequest, testWith([])).finally(() => connection.close());
  if (!state.ending) throw new Error("This run cannot be exported as a test, because its scenario does not finish.");
  return testWith(expectations(state).slice(0, MAX_EXPECTATIONS));
}

function expectations(state: State) {
  const expect = (path: (string | number)[], value: number | null, what: string) =>
    // Dots separate the segments of an expectation's path, so skip names that contain a dot.
    path.join().includes(".")
      ? []
      : [{ that: `${path.join(".")} == ${value}`, description: `${what}: ${value ?? "none"}.` }];
  const { acked, lost_acked, rejected, stored_twice } = state.ledger;
  return [
    expect(["ledger", "acked"], acked, "Acknowledged"),
    expect(["ledger", "lost_acked"], lost_acked, "Acknowledged, then lost"),
    expect(["ledger", "rejected"], rejected, "Rejected"),
    expect(["ledger", "stored_twice"], stored_twice, "Appended twice"),
    ...state.groups.flatMap(({ id, processed, duplicates, skipped }) => [
      expect(["groups", id, "processed"], processed, `Processed by ${id}`),
      expect(["groups", id, "duplicates"], duplicates, `Redelivered to ${id}`),
      expect(["groups", id, "skipped"], skipped, `Skipped by ${id}`),
    ]),
    ...partitionsOf(state).map(({ topic, partition: { id, leader } }) =>
      expect(["topics", topic.id, "partitions", id, "leader"], leader, `The leader of P${id} of ${topic.id}`),
    ),
  ].flat();
}
