import { useState } from "preact/hooks";
import type { Body } from "../api/client";
import type { OpenTransaction } from "../api/schema";
import { listPartitions } from "../topics/partition-list";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { Checkbox } from "../ui/fields";

const DIALOG = { action: "Abort", done: () => "Aborted the transaction." };

/** Aborts the ongoing transaction of a transactional id. */
export function AbortButton({ id }: { id: string }) {
  const dialog = (
    <ChangeDialog<Record<string, number[]>>
      {...DIALOG}
      title="Abort the transaction"
      path="transactions/abort"
      body={{ transactional_id: id } satisfies Body<"/transactions/abort">}
      preview={(partitions) => (
        <p>
          Consumers with read_committed will skip its records in {listPartitions(partitions) ?? "no partitions"}. Its
          producer is fenced, and must be restarted.
        </p>
      )}
    />
  );
  return (
    <ChangeButton appearance="small danger" label={`Abort the transaction of ${id}`} dialog={dialog}>
      Abort
    </ChangeButton>
  );
}

/** Aborts a hanging transaction in one partition. */
export function AbortHangingButton(transaction: OpenTransaction) {
  const label = `Abort the transaction in ${transaction.topic}-${transaction.partition}`;
  return (
    <ChangeButton appearance="small danger" label={label} dialog={<AbortHanging {...transaction} />}>
      Abort
    </ChangeButton>
  );
}

function AbortHanging({ topic, partition, first_offset, producer_id }: OpenTransaction) {
  const [force, setForce] = useState(false);
  const body: Body<"/transactions/abort-hanging"> = { topic, partition, first_offset, force };
  return (
    <ChangeDialog {...DIALOG} title="Abort the hanging transaction" path="transactions/abort-hanging" body={body}>
      <p>
        Consumers with read_committed will skip the records of producer {producer_id} from offset {first_offset} of{" "}
        {topic}-{partition}, and continue.
      </p>
      <Checkbox label="The producer has stopped (--force)" value={force} onChange={setForce} />
    </ChangeDialog>
  );
}
