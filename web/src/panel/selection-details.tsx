import type { Signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { replicaLogOf } from "../cluster/entities";
import type { Id, State } from "../contract";
import { Buttons } from "../controls/action";
import { IconButton } from "../controls/icon";
import { Menu } from "../controls/menu";
import { clearSelection } from "../marks/drawing";
import { queryOf } from "../simulation/message-id";
import { nameOf, splitId } from "../text/names";
import type { Player } from "../simulation/player";
import type { RunReader } from "../simulation/run-reader";
import { actionsFor, compatibilityMenu } from "./actions";
import { describe } from "./describe";
import { Facts, type Description } from "./facts";
import { MessageDetails } from "./message";
import { LogRecords, RecordDetails } from "./record";

export interface SelectionDetailsProps {
  state: State;
  t_us: number;
  selected: Signal<Id | null>;
  /** Without a player, as on the live page, there are no action buttons. */
  player?: Player;
  /** The source of records and messages. Default: the player. */
  run?: RunReader;
  /** Says which run this is, if the page shows two. */
  note?: string;
  /** Describes a selected entity that `state` does not contain. */
  description?: Description;
}

/** Shows the selected entity at the top of the panel. */
export function LoadedDetails(props: SelectionDetailsProps) {
  const { state, t_us, selected, player, run = player, note } = props;
  const id = selected.value;
  const header = useRef<HTMLElement>(null);
  // Scroll the details into view: the panel may be scrolled, or positioned below the stage.
  useEffect(() => {
    if (document.activeElement?.closest(".pick") || /^(rec|msg):/.test(id ?? ""))
      header.current?.parentElement?.scrollIntoView({ block: "nearest" });
  }, [id]);
  if (id === null) return <p class="hint">Select any component.</p>;
  const [kind, name] = splitId(id);
  const heading = (title: string) => (
    <header ref={header}>
      <h2>
        {title}
        {note && ` (${note})`}
      </h2>
      <IconButton name="Close" onClick={() => clearSelection(selected)} />
    </header>
  );
  if (kind === "rec" && run && /^\d{1,9}$/.test(name))
    return (
      <section aria-label="Selection">
        {heading("Record")}
        <RecordDetails rec={Number(name)} state={state} run={run} />
      </section>
    );
  const query = queryOf(id);
  if (query && run)
    return (
      <section aria-label="Selection">
        {heading("Message")}
        <MessageDetails key={id} query={query} run={run} player={player} />
      </section>
    );
  const log = replicaLogOf(state, id);
  const description = props.description ?? describe(id, state, t_us);
  const actions = description && player ? actionsFor(id, state, player) : [];
  return (
    <section aria-label="Selection">
      {heading(description ? (description.title ?? nameOf(id)) : "Not found")}
      <p>{description?.what ?? "The selected entity does not exist at this point in the run."}</p>
      {description && <Facts rows={description.facts} />}
      {actions.length > 0 && (
        <div class="row">
          <Buttons key={id} actions={actions} />
          {id === "registry" && state.registry && player && (
            <Menu appearance="button" items={compatibilityMenu(state.registry, player)}>
              Change compatibility
            </Menu>
          )}
        </div>
      )}
      {description?.error && (
        <p>
          <span class="bad">{description.error}</span>
        </p>
      )}
      {description?.list && description.list.rows.length > 0 && (
        <>
          <h3>{description.list.title}</h3>
          <Facts rows={description.list.rows} />
        </>
      )}
      {description?.more && <p>{description.more}</p>}
      {log && run && <LogRecords key={id} log={log} run={run} selected={selected} />}
    </section>
  );
}
