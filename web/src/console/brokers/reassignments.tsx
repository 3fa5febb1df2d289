import { count } from "../../text/format";
import type { Move, Reassignments } from "../api/schema";
import { useApi } from "../api/use-api";
import { bytes } from "../format";
import { url } from "../router";
import { nameColumn, numberColumn, textColumn } from "../ui/columns";
import { Loaded } from "../ui/loaded";
import { Section } from "../ui/page";
import { Meter, Problem } from "../ui/status";
import { Table, type Column } from "../ui/table";

const COLUMNS: Column<Move>[] = [
  nameColumn(
    "Topic",
    ({ topic }) => topic,
    (topic) => url`topics/${topic}/partitions`,
  ),
  numberColumn("Partition", 100, ({ partition }) => partition),
  textColumn("From brokers", 160, ({ from }) => from.join(", ")),
  textColumn("To brokers", 160, ({ to }) => to.join(", ")),
  numberColumn("Size", 110, ({ size_bytes }) => size_bytes, bytes),
];

/** The partitions that are moving between brokers, and how much has been copied. */
export function ReassignmentProgress() {
  return (
    <Section title="Reassignments">
      <Loaded resource={useApi<Reassignments>("reassignments")}>
        {(data) =>
          data.moves.length > 0 ? <Moves {...data} /> : <p class="box muted">No partitions are being reassigned.</p>
        }
      </Loaded>
    </Section>
  );
}

function Moves({ moves, progress }: Reassignments) {
  const { copied_bytes, total_bytes, throttle_bytes_per_second: throttle } = progress;
  return (
    <>
      {progress.waiting_for_brokers.map((id) => (
        <Problem scenario="broker-crash">A reassignment is waiting for broker {id}, which is down.</Problem>
      ))}
      <div class="box">
        <Meter fraction={copied_bytes / total_bytes}>
          Moving {count(moves.length, "partition")}: {bytes(copied_bytes)} of {bytes(total_bytes)} copied
          {throttle !== null && `, throttled to ${bytes(throttle)}/s`}.
        </Meter>
      </div>
      <MoveTable name="Reassignments" moves={moves} />
    </>
  );
}

export function MoveTable({
  name,
  moves,
  extraColumns = [],
}: {
  name: string;
  moves: Move[];
  extraColumns?: Column<Move>[];
}) {
  const columns = [...COLUMNS, ...extraColumns];
  return <Table name={name} rows={moves} rowKey={(move) => `${move.topic}/${move.partition}`} columns={columns} />;
}
