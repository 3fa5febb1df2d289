import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Event, Filter } from "../contract";
import { Menu } from "../controls/menu";
import { useKeys } from "../controls/keys";
import { lookUp } from "../cluster/entities";
import { seconds } from "../text/format";
import type { Player } from "../simulation/player";
import { latestEvents } from "../simulation/run-reader";
import type { View } from "../simulation/view";
import { EventLines } from "./event-lines";

const SHOWN = 20;
/** The maximum number of events per `events` request. */
const SEARCHED = 2000;

/**
 * An event's chain of causes, and the event log's contents at the time the user opened the chain. Both are kept while
 * the user navigates the chain.
 */
interface CauseChain {
  chain: Event[];
  events: Event[];
  seq: number;
}

export function EventLog({ player, view }: { player: Player; view: View }) {
  const [requestedChain, setRequestedChain] = useState<CauseChain | null>(null);
  const [text, setText] = useState<string | null>(null);
  // Freeze the list while it is hovered during playback, so that the user can click a line.
  const [hovered, setHovered] = useState<Event[] | null>(null);
  const found = useSearch(player, text, view.seq);
  const causeChain =
    requestedChain && [requestedChain, ...requestedChain.chain].some(({ seq }) => seq === view.seq)
      ? requestedChain
      : null;
  const chain = causeChain?.chain ?? [];
  const events = causeChain?.events ?? ((player.isPlaying.value && hovered) || (found ?? view.recent).slice(0, SHOWN));
  useLayoutEffect(() => setRequestedChain(null), [player.setup, text]);
  useLayoutEffect(() => {
    if (!causeChain) setRequestedChain(null);
  }, [view.seq]);

  const why = async (event: Event | undefined) => {
    player.pause();
    const response = event && (await player.query((sendRequest) => sendRequest("why", { seq: event.seq })));
    if (response) setRequestedChain({ chain: response.chain, events, seq: player.view.value?.seq ?? 0 });
  };
  const find = () => {
    player.pause();
    setText(text ?? "");
  };
  useKeys({
    w: () => (causeChain ? setRequestedChain(null) : why(events.find(({ cause }) => cause.length > 0))),
    "/": find,
  });

  return (
    <section aria-label="Events" class="happened">
      <h2>Events</h2>
      <Scope
        player={player}
        view={view}
        onFind={find}
        onChange={() => {
          setRequestedChain(null);
          setText(null);
        }}
      />
      {text !== null && <SearchField text={text} onChange={setText} />}
      {events.length === 0 && <p>{found ? "No recent event matches." : "No events yet."}</p>}
      <ol class="log" onPointerEnter={() => setHovered(events)} onPointerLeave={() => setHovered(null)}>
        <EventLines<Event>
          events={events.filter((event) => !chain.slice(1).some(({ seq }) => seq === event.seq))}
          chain={chain}
          lineOf={({ seq, t_us, cause }) => ({
            key: seq,
            time: seconds(t_us),
            hasCause: cause.length > 0 && seq <= view.seq,
            isCurrent: seq === view.seq,
          })}
          onSelect={(event) => player.seek(event.t_us, event.seq)}
          onWhy={why}
          onHide={() => setRequestedChain(null)}
        />
      </ol>
    </section>
  );
}

/** The menu that selects which events are listed. */
function Scope({ player, view, onFind, onChange }: { player: Player; view: View; onFind(): void; onChange(): void }) {
  const [chosen, choose] = useState("default");
  const selected = player.selected.value;
  const { kind, name, voter } = lookUp(view.state, selected ?? "");
  const about = voter
    ? `ctrl:${voter.id}`
    : kind === "coordinator"
      ? `group:${name}`
      : kind === "word"
        ? null
        : selected;
  const scopes: { label: string; note: string; list: Filter[] | null }[] = [
    {
      label: "default",
      note: "the events that matter in this scene",
      list: player.playback.list ?? [{ level: "info" }],
    },
    { label: "changes", note: "faults, elections, rebalances and losses", list: [{ level: "notice" }] },
    { label: "selected", note: "all events about the selected entity", list: about ? [{ about }] : null },
    { label: "everything", note: "including heartbeats", list: [{ level: "trace" }] },
  ];
  const scope = scopes.find(({ label, list }) => label === chosen && list) ?? scopes[0];
  const isFirst = useRef(true);
  useLayoutEffect(() => {
    if (!isFirst.current && scope?.list) void player.list(scope.list);
    isFirst.current = false;
  }, [JSON.stringify(scope?.list)]);
  const items = scopes.map(({ label, note, list }) => ({
    label,
    note,
    isChosen: label === scope?.label,
    disabled: list ? undefined : "select an entity first",
    run: () => {
      choose(label);
      onChange();
    },
  }));
  return (
    <Menu
      appearance="quiet"
      name={`Show: ${scope?.label}`}
      items={[...items, { label: "find", note: "search the text of recent events", run: onFind }]}
    >
      {scope?.label}
    </Menu>
  );
}

function SearchField({ text, onChange }: { text: string; onChange(text: string | null): void }) {
  const ref = useRef<HTMLInputElement>(null);
  useEffect(() => ref.current?.focus(), []);
  return (
    <input
      ref={ref}
      class="field"
      aria-label="Find events"
      placeholder="Search, for example: Broker 2"
      value={text}
      onInput={(event) => onChange(event.currentTarget.value)}
      onKeyDown={({ key }) => key === "Escape" && onChange(null)}
    />
  );
}

/** Returns the events whose text contains `text`, newest first. Events are fetched only while playback is paused. */
function useSearch(player: Player, text: string | null, seq: number): Event[] | null {
  const [all, setAll] = useState<Event[]>([]);
  const isDue = text !== null && !player.isPlaying.value;
  useEffect(() => {
    if (isDue) void latestEvents(player, [{ level: "info" }], SEARCHED).then(setAll);
  }, [isDue, seq]);
  return text ? all.filter((event) => event.text.toLowerCase().includes(text.toLowerCase())).reverse() : null;
}
