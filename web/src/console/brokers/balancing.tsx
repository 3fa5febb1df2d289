// The changes that even out the load of the brokers.

import { count, number } from "../../text/format";
import type { List } from "../api/client";
import type { BalancePlan, BrokerLoad, LeaderChange } from "../api/schema";
import { bytes } from "../format";
import { ChangeButton, ChangeDialog } from "../ui/change";
import { nameColumn, numberColumn, textColumn } from "../ui/columns";
import { Missing } from "../ui/loaded";
import { Table, type Column } from "../ui/table";

const nameOf = ({ topic, partition }: LeaderChange) => `${topic}-${partition}`;
const change = (before: number, after: number) =>
  before === after ? number(after) : `${number(before)} → ${number(after)}`;

const ELECTION_COLUMNS: Column<LeaderChange>[] = [
  nameColumn("Partition", nameOf),
  numberColumn("Leader", 90, (row) => row.leader),
  numberColumn("New leader", 110, (row) => row.new_leader),
];
const LOAD_COLUMNS: Column<BrokerLoad>[] = [
  textColumn("Broker", undefined, ({ broker }) => `Broker ${broker}`),
  textColumn("Replicas", 130, (row) => change(row.replicas_before, row.replicas_after)),
  textColumn("Preferred leaders", 160, (row) => change(row.leaders_before, row.leaders_after)),
];

/** Hands leadership back to the preferred replicas. */
export function ElectButton({ appearance }: { appearance?: string }) {
  const dialog = (
    <ChangeDialog<List<LeaderChange>>
      title="Elect the preferred leaders"
      action="Elect"
      path="partitions/elect"
      body={{}}
      preview={({ items, warnings }) => (
        <>
          <p>{count(items.length, "partition")} will get a new leader. No data is copied or lost.</p>
          <Missing reasons={warnings} />
          {items.length > 0 && <Table name="Elections" rows={items} columns={ELECTION_COLUMNS} rowKey={nameOf} />}
        </>
      )}
      done={({ items }) => `Elected ${count(items.length, "leader")}.`}
    />
  );
  return (
    <ChangeButton appearance={appearance} dialog={dialog}>
      Elect leaders
    </ChangeButton>
  );
}

/** Starts the moves that even out the replicas and the preferred leaders. */
export function BalanceButton() {
  const dialog = (
    <ChangeDialog<BalancePlan>
      title="Balance the brokers"
      action="Start moves"
      path="partitions/balance"
      body={{}}
      preview={(plan) => (
        <>
          <p>{describe(plan)}</p>
          <Table name="Load" rows={plan.brokers} columns={LOAD_COLUMNS} rowKey={(row) => row.broker} />
        </>
      )}
      risk="To limit the rate of copying, run the command with --throttle instead."
      done={({ move_count }) => `Started ${count(move_count, "move")}. Elect the leaders once they are complete.`}
    />
  );
  return <ChangeButton dialog={dialog}>Balance</ChangeButton>;
}

function describe({ move_count, new_replicas, copy_bytes }: BalancePlan): string {
  if (move_count === 0) return "The replicas and the preferred leaders are already balanced.";
  const size = copy_bytes === null ? "" : ` (${bytes(copy_bytes)})`;
  const copies = new_replicas === 0 ? "no data" : `${count(new_replicas, "replica")}${size} at full speed`;
  return `This reassigns ${count(move_count, "partition")}, and copies ${copies}.`;
}
