import { useState } from "preact/hooks";
import { EventLines } from "../../panel/event-lines";
import { count, number } from "../../text/format";
import type { Incident, Timeline, TimelineEvent } from "../api/schema";
import { dateTime, timeOfDay } from "../format";
import { printable } from "../printable";
import { url, withQuery } from "../router";
import { Icon } from "../ui/icon";
import { CATEGORIES, causeChain, isInternal, momentOf, subjectOf, topicOf } from "./model";
import "./events.css";

/** The number of incidents or events that a list starts with, and grows by. */
const PAGE_SIZE = 50;

interface Options {
  /** Selects the events that an incident lists at first. Default: those that are not about internal topics. */
  relevant?(events: TimelineEvent[]): TimelineEvent[];
  /** Adds a link to the incident in Topology. */
  hasTopology?: boolean;
  /** The incident that the page shows. */
  current?: Incident;
  onOpen?(incident: Incident): void;
  onSelect?(event: TimelineEvent): void;
}

/** A list of incidents, each of which expands to its events. */
export function Incidents({ incidents, ...options }: Options & { incidents: Incident[] }) {
  const [limit, setLimit] = useState(PAGE_SIZE);
  return (
    <div class="incidents">
      {incidents.slice(0, limit).map((incident) => (
        <Entry key={incident.id} incident={incident} {...options} />
      ))}
      {incidents.length > limit && (
        <button class="link" onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show older ({number(incidents.length - limit)})
        </button>
      )}
    </div>
  );
}

/** Returns a sentence for each category whose events since `since_ms` may be incomplete. */
export const describeGaps = ({ gaps }: Pick<Timeline, "gaps">, since_ms: number) =>
  gaps
    .filter(({ before_ms }) => before_ms > since_ms)
    .map(
      ({ category, before_ms }) =>
        `Events of ${CATEGORIES[category].toLowerCase()} before ${dateTime(before_ms)} may be missing.`,
    );

function Entry({ incident, ...options }: Options & { incident: Incident }) {
  const isCurrent = options.current?.id === incident.id;
  const [isOpen, setOpen] = useState(isCurrent);
  const isAlarm = incident.level === "alarm";
  return (
    <details open={isOpen} aria-current={isCurrent} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary onClick={() => isOpen || options.onOpen?.(incident)}>
        <time>{dateTime(incident.started_at_ms)}</time>
        <span>
          <b class={isAlarm ? "bad" : ""}>
            {isAlarm && <Icon name="bad" />}
            {printable(incident.text)}
          </b>{" "}
          <small>{notesOf(incident)}</small>
        </span>
      </summary>
      {isOpen && <Events incident={incident} {...options} />}
    </details>
  );
}

const withoutInternal = (events: TimelineEvent[]) => events.filter(({ on }) => !isInternal(topicOf(on)));

function Events({ incident, relevant = withoutInternal, hasTopology, onSelect }: Options & { incident: Incident }) {
  const [limit, setLimit] = useState(PAGE_SIZE);
  const [explained, explain] = useState<string | null>(null);
  const events = incident.events.map((event) => ({ ...event, text: printable(event.text) }));
  const preferred = relevant(events);
  // The other events appear only after all the relevant ones have.
  const isFiltered = limit - PAGE_SIZE < preferred.length;
  const listed = new Set([...preferred, ...(isFiltered ? [] : events)]);
  const shown = new Set([...listed].slice(0, limit));
  const [deleted, ...alsoDeleted] = events.flatMap(({ kind, on }) => (kind === "topic.deleted" && topicOf(on)) || []);
  return (
    <>
      <ol class="log">
        <EventLines
          events={events.filter((event) => shown.has(event))}
          chain={causeChain(events, explained)}
          lineOf={lineOf}
          onSelect={onSelect}
          onWhy={({ id }) => explain(id)}
          onHide={() => explain(null)}
        />
      </ol>
      <footer>
        {shown.size < events.length && (
          <button class="link" onClick={() => setLimit(limit + PAGE_SIZE)}>
            {count(events.length - shown.size, "more event")}
          </button>
        )}
        {deleted && (
          <a class="link" href={alsoDeleted.length > 0 ? "topics" : url`topics/${deleted}`}>
            Look in the backup
          </a>
        )}
        {hasTopology && (
          <a class="link" href={withQuery("topology", { at: momentOf(incident), show: subjectOf(incident) })}>
            Show in Topology
          </a>
        )}
      </footer>
    </>
  );
}

function lineOf({ id, time_ms, cause }: TimelineEvent) {
  return {
    key: id,
    time: timeOfDay(time_ms).replace(/ .*/, ""),
    hasCause: cause !== null,
    isGuess: cause?.is_guess,
  };
}

/** Returns what follows an incident's sentence: `(ongoing, 2 leader elections)`. */
function notesOf({ is_ongoing, summary }: Incident): string {
  const notes = [is_ongoing && "ongoing", summary].filter(Boolean).join(", ");
  return notes && `(${notes})`;
}
