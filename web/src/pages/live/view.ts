import { useEffect, useState } from "preact/hooks";
import { partitionsOf } from "../../cluster/entities";
import type { Client, ClientListing, Problem } from "../../console/api/schema";
import { useApi } from "../../console/api/use-api";
import { CLIENTS_POLL_MS } from "../../console/clients/model";
import { topicOf } from "../../console/events/model";
import { queryParam, setQuery } from "../../console/router";
import type { Id, State } from "../../contract";
import { withClients } from "./clients";
import { excerptsOf, shows } from "./excerpts";
import type { Feed } from "./feed";
import { flowsOf } from "./flows";
import { entityOf } from "./health";
import { useHistory } from "./history";
import { TopicRanking } from "./ranking";

/** The most topics that a request for the state may name. */
const MAX_REQUESTED_TOPICS = 20;
/** Browsers limit how often a page may change its URL, and dragging the timeline would exceed that. */
const URL_DELAY_MS = 300;

export type LiveView = ReturnType<typeof useLiveView>;

/** Combines the state, the clients and the events into what the page shows: some topics, now or at an earlier time. */
export function useLiveView(now: State, feed: Feed, problems: Problem[], rename = (client: Client) => client) {
  const { at_ms, subject, goTo } = usePosition();
  const history = useHistory(now, at_ms);
  const listing = useApi<ClientListing>("clients", CLIENTS_POLL_MS);
  const [ranking] = useState(() => new TopicRanking());
  if (listing.data) ranking.observe(listing.data.items.flatMap(({ produces }) => produces));
  else if (listing.error)
    ranking.observe(
      partitionsOf(now).map(({ topic, partition }) => ({ topic: topic.id, records_per_second: partition.rate ?? 0 })),
    );
  useEffect(() => {
    feed.topics = [topicOf(subject) ?? [], ranking.busiest()].flat().slice(0, MAX_REQUESTED_TOPICS);
  });

  const unsorted = history.past?.state ?? now;
  const troubled = history.past ? [] : problems.map(({ subjects }) => subjects.filter((it) => "partition" in it));
  const troubledTopics = troubled.map((partitions) => new Set(partitions.map(({ topic }) => topic)));
  const state = { ...unsorted, topics: ranking.sorted(unsorted.topics, troubledTopics) };

  const worstPartition = troubled.flat().find(({ topic }) => topic === state.topics[0]?.id);
  const excerpts = excerptsOf(state);
  const excerptWith = (id = "") => excerpts.find((excerpt) => shows(excerpt, id));
  const excerpt = excerptWith(subject) ?? excerptWith(entityOf(worstPartition)) ?? excerpts[0] ?? { name: "", state };

  const clients = history.past ? [] : (listing.data?.items.map(rename) ?? []);
  const picture = withClients(excerpt.state, clients);
  const flows = flowsOf(state, picture.state, picture.clients, clients);
  return { at_ms, goTo, history, listing, state, excerpts, excerpt, clients, picture, flows };
}

/** The time and the entity that the user has chosen, which the URL keeps as `at` and `show`. */
function usePosition() {
  const [at_ms, setTime] = useState(() => (/^\d{1,15}$/.test(queryParam("at")) ? Number(queryParam("at")) : null));
  const [subject, setSubject] = useState(() => queryParam("show"));
  useEffect(() => {
    const timer = setTimeout(() => setQuery({ at: at_ms, show: subject }), URL_DELAY_MS);
    return () => clearTimeout(timer);
  }, [at_ms, subject]);
  const goTo = (time_ms: number | null, id: Id = subject) => {
    setTime(time_ms);
    setSubject(id);
  };
  return { at_ms, subject, goTo };
}
