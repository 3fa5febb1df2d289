import type { State } from "../contract";
import { Facts, Section } from "./facts";

export function Ledger({ state: { ledger, producers } }: { state: State }) {
  const waiting = producers.flatMap(({ batches }) => batches).reduce((sum, { recs }) => sum + recs.length, 0);
  const errors = [...new Set(producers.flatMap(({ error }) => error ?? []))];
  const isAcksZero = producers.some(({ config }) => config.acks === "0");
  return (
    <Section title="Producer results">
      <Facts
        rows={[
          {
            name: isAcksZero ? "Acknowledged, or sent with acks=0" : "Acknowledged",
            value: ledger.acked,
            testId: "ledger-acked",
          },
          {
            name: "Acknowledged, then lost",
            value: ledger.lost_acked,
            appearance: ledger.lost_acked > 0 ? "bad" : undefined,
            testId: "ledger-lost-acked",
          },
          { name: "Waiting for an ack", value: waiting },
          ledger.rejected > 0 && { name: "Failed", value: ledger.rejected, testId: "ledger-rejected" },
          ledger.lost_unacked > 0 && {
            name: "Sent with acks=0, then lost",
            value: ledger.lost_unacked,
            appearance: "bad",
          },
          ledger.stored_twice > 0 && { name: "Appended twice", value: ledger.stored_twice, appearance: "bad" },
          ledger.truncated > 0 && {
            name: "Truncated from replicas",
            value: ledger.truncated,
            testId: "ledger-truncated",
          },
        ]}
      />
      {errors.map((error) => (
        <p>
          Last error: <code class="bad">{error}</code>
        </p>
      ))}
    </Section>
  );
}
