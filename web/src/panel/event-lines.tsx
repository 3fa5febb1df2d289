import type { Event } from "../contract";
import { wrappable } from "./facts";

interface Line {
  key: string | number;
  time: string;
  hasCause: boolean;
  /** Whether the event's cause is inferred instead of known. */
  isGuess?: boolean;
  /** Whether the page shows the moment of this event. */
  isCurrent?: boolean;
}

interface EventLinesProps<E> {
  events: E[];
  /** One of `events`, followed by its causes. It is shown in the place of that event, as one sentence. */
  chain: E[];
  lineOf(event: E): Line;
  onSelect?(event: E): unknown;
  onWhy(event: E): unknown;
  onHide(): void;
}

/** The items of an `<ol class="log">`: events of a simulation or of the live cluster, each with its "Why?". */
export function EventLines<E extends Pick<Event, "text" | "level">>(props: EventLinesProps<E>) {
  const { events, chain, lineOf, onSelect, onWhy, onHide } = props;
  const words = (event: E, text: string) =>
    onSelect ? (
      <button class="line" onClick={() => onSelect(event)}>
        {wrappable(text)}
      </button>
    ) : (
      <span class="line">{wrappable(text)}</span>
    );
  const links = chain.map((event, index) => {
    const { key, time, isCurrent } = lineOf(event);
    const effect = chain[index - 1];
    const text = effect ? clause(event.text, lineOf(effect)) : event.text;
    return (
      <li key={effect ? `cause ${key}` : key} class="because" aria-current={isCurrent}>
        <time>{time}</time>
        {words(event, text + (index === chain.length - 1 ? "." : ","))}
        {!effect && <button onClick={onHide}>Hide</button>}
      </li>
    );
  });
  return (
    <>
      {events.flatMap((event) => {
        const { key, time, hasCause } = lineOf(event);
        if (chain[0] && lineOf(chain[0]).key === key) return links;
        return (
          <li key={key} class={event.level === "alarm" ? "bad" : ""}>
            <time>{time}</time>
            {words(event, `${event.text}.`)}
            {hasCause && <button onClick={() => onWhy(event)}>Why?</button>}
          </li>
        );
      })}
    </>
  );
}

function clause(cause: string, effect: Line): string {
  const text = cause.replace(/^(The|You)\b/, (word) => word.toLowerCase());
  return effect.isGuess ? `probably because ${text} (a guess)` : `because ${text}`;
}
