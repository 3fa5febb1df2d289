import { useMemo, useRef, useState } from "preact/hooks";
import { sentence } from "../../console/api/client";
import type { Incident, Timeline, TimelineEvent } from "../../console/api/schema";
import { useApi } from "../../console/api/use-api";
import { describeGaps } from "../../console/events/incidents";
import { EVENTS_POLL_MS, PERIODS } from "../../console/events/model";
import type { Id, State } from "../../contract";
import { count } from "../../text/format";
import { rewind, rewindMembers } from "./rewind";

/** The cluster at an earlier time. */
export interface Past {
  at_ms: number;
  state: State;
  /** The member ids of each group. */
  members: Map<Id, Set<string>>;
  /** The incident of the last event up to that time. */
  incident?: Incident;
  /** The reasons why `state` may be wrong or incomplete, as sentences. */
  doubts: string[];
}

export type History = ReturnType<typeof useHistory>;

/** Polls the events of the chosen period. Once they have loaded, `past` is the cluster at `at_ms`. */
export function useHistory(state: State, at_ms: number | null) {
  const [length_ms, setLength] = useState<number>(PERIODS[0].length_ms);
  // The start is fixed when the period is chosen, because a new path would reload the events.
  const since_ms = useMemo(() => Math.max(0, (at_ms ?? Date.now()) - length_ms), [length_ms]);
  const { data, error } = useApi<Timeline>(`events?since_ms=${since_ms}`, EVENTS_POLL_MS);
  const base = useStateBefore(data, state);
  const events = useMemo(() => eventsOf(data?.incidents ?? []), [data]);
  let past: Past | undefined;
  if (data?.is_available && at_ms !== null) {
    const undone = events.filter(({ time_ms }) => time_ms > at_ms);
    const last = events[events.length - undone.length - 1];
    const incident = last && data.incidents.find(({ events }) => events.includes(last));
    const doubts = doubtsAbout(data, undone, at_ms);
    if (at_ms < since_ms) doubts.push("This time is before the timeline's start.");
    past = { at_ms, state: rewind(base, undone), members: rewindMembers(base, undone), incident, doubts };
  }
  return { timeline: data, error, since_ms, length_ms, setLength, past };
}

const eventsOf = (incidents: Incident[]) =>
  incidents
    .toReversed()
    .flatMap(({ events }) => events)
    .sort((a, b) => a.time_ms - b.time_ms);

/**
 * Returns the state from before `timeline` was requested, plus the topics that have appeared since. The state is polled
 * more often than the events, so the current one may contain changes that cannot be undone yet.
 */
function useStateBefore(timeline: Timeline | undefined, state: State): State {
  const seen = useRef({ timeline, before: state, after: state });
  if (seen.current.timeline !== timeline) seen.current = { timeline, before: seen.current.after, after: state };
  const { before } = seen.current;
  return { ...before, topics: state.topics.map((topic) => before.topics.find(({ id }) => id === topic.id) ?? topic) };
}

function doubtsAbout(timeline: Timeline, undone: TimelineEvent[], at_ms: number): string[] {
  const doubts = [...describeGaps(timeline, at_ms), ...timeline.warnings.map(sentence)];
  if (undone.some(({ kind }) => kind === "events.dropped")) doubts.push("A node has dropped events since then.");
  const deleted = undone.filter(({ kind }) => kind === "topic.deleted").length;
  if (deleted > 0) doubts.push(`It omits ${count(deleted, "topic")} deleted since then.`);
  if (undone.some(({ kind }) => kind === "broker.unregistered"))
    doubts.push("It omits the brokers removed since then.");
  return doubts;
}
