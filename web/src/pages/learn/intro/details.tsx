import { useEffect, useState } from "preact/hooks";
import { lookUp, replicaLogOf } from "../../../cluster/entities";
import type { EventOf, Rec } from "../../../contract";
import { IconButton } from "../../../controls/icon";
import type { DetailsProps } from "../../../guide/figure";
import { clearSelection } from "../../../marks/drawing";
import { KeyName } from "../../../marks/key";
import { Facts } from "../../../panel/facts";
import { LogRecords } from "../../../panel/record";
import { SelectionDetails } from "../../../panel/selection";
import { queryOf } from "../../../simulation/message-id";
import type { Player } from "../../../simulation/player";
import { latestEvents } from "../../../simulation/run-reader";
import { ofKind } from "../../../simulation/view";
import { nameOf } from "../../../text/names";

/** Describes the selection without the terms of the explorer's panel, most of which the reader has not met yet. */
export function PlainDetails(props: DetailsProps) {
  const { state, selected, player } = props;
  const id = selected.value ?? "";
  if (queryOf(id)) return <SelectionDetails {...props} />;
  const { kind, name, producer, group, member } = lookUp(state, id);
  const log = replicaLogOf(state, id);
  return (
    <section aria-label="Selection">
      <header>
        <h2>{kind === "rec" ? "Record" : log ? "Log" : nameOf(id)}</h2>
        <IconButton name="Close" onClick={() => clearSelection(selected)} />
      </header>
      {kind === "rec" && <Content rec={Number(name)} player={player} />}
      {producer && <Facts rows={[{ name: "Records sent", value: producer.sent }]} />}
      {group && <Facts rows={[{ name: "Records processed", value: (member ?? group).processed }]} />}
      {log && <LogRecords key={id} log={log} run={player} selected={selected} />}
    </section>
  );
}

function Content({ rec, player }: { rec: Rec; player: Player }) {
  const [sent, setSent] = useState<EventOf<"producer.send">>();
  useEffect(() => {
    void latestEvents(player, [{ rec, kinds: ["producer.send"] }], 1).then((it) =>
      setSent(ofKind(it, "producer.send")[0]),
    );
  }, [rec, player]);
  if (!sent) return null;
  return (
    <Facts
      rows={[
        { name: "Key", value: <KeyName name={sent.d.key} /> },
        { name: "Value", value: <code>{sent.d.value}</code> },
      ]}
    />
  );
}
