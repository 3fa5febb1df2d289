import { brokerOf } from "../../closeups/replica-status";
import { brokerProblem, partitionsOf } from "../../cluster/entities";
import type { State } from "../../contract";
import { Buttons } from "../../controls/action";
import { bind, faultsOf } from "../../panel/actions";
import { Facts, Section, type Fact } from "../../panel/facts";
import type { Player } from "../../simulation/player";

const brokers = (ids: number[]) => ids.toSorted((a, b) => a - b).join(", ") || "none";

/** Lists the replicas in assignment order, and marks the one that the controller would elect next. */
export function LeaderCandidates({ state, player }: { state: State; player: Player }) {
  const partition = partitionsOf(state)[0]?.partition;
  if (!partition) return null;
  const { leader, epoch, isr, elr } = partition;
  const ids = partition.replicas.map(({ id }) => id);
  const candidates = [isr, elr].flatMap((set) =>
    ids.filter((id) => set.includes(id) && id !== leader && brokerOf(state, id)?.is_running),
  );
  const rows = ids.map((id): Fact => {
    const broker = brokerOf(state, id);
    const syncStatus = isr.includes(id) ? "in sync" : elr.includes(id) ? "in the ELR" : "out of sync";
    return {
      name: `Broker ${id}`,
      note: (broker && !broker.is_running && brokerProblem(broker)) || syncStatus,
      value: id === leader ? "leader" : id === candidates[0] ? "next" : candidates.includes(id) ? "later" : "no",
      appearance: id === leader ? "now" : undefined,
    };
  });
  return (
    <Section title={`Leader election for P${partition.id}`}>
      <p>
        The KRaft controller elects the first replica that is in the ISR.
        {elr.length > 0 && " It falls back to the ELR, whose replicas have every record below the high watermark."}
      </p>
      <Facts rows={rows} />
      <Facts
        rows={[
          { name: "Brokers in the ISR", value: brokers(isr), testId: "isr" },
          { name: "Brokers in the ELR (eligible leaders)", value: brokers(elr), testId: "elr" },
          { name: "Leader epoch", value: epoch, testId: "epoch" },
        ]}
      />
      {leader === null && (
        <p>
          If every candidate has crashed, Ottla compares their logs after they restart and elects the most complete one.
          Apache Kafka elects the last known leader.
        </p>
      )}
      <div class="row">
        <Buttons
          actions={bind(
            player,
            ids.flatMap((id) => faultsOf(`broker:${id}`, state).slice(0, 1)),
          )}
        />
      </div>
    </Section>
  );
}
