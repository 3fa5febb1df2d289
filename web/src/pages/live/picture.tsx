import { useEffect, useState } from "preact/hooks";
import type { Client } from "../../console/api/schema";
import type { Live } from "../../contract";
import { withNames, withPrintableNames } from "./clients";
import { Feed } from "./feed";
import { LiveStage } from "./stage";
import { useLiveView } from "./view";

/** The drawing has no room for the prefix that all of the sample's names share. */
const shorten = (name: string) => name.replace(/^ottla-sample-/, "");
const shortenClient = (client: Client) => ({
  ...client,
  client_id: shorten(client.client_id),
  groups: client.groups.map(shorten),
});

/** Topology's drawing without its controls, for another page. It shows `topic`, if that exists. */
export default function Picture({ topic }: { topic: string }) {
  const [feed] = useState(() => new Feed());
  useEffect(() => {
    const unmounted = new AbortController();
    void feed.run(unmounted.signal);
    return () => unmounted.abort();
  }, []);

  const live = feed.live.value;
  return live && <Stage live={live} feed={feed} topic={topic} />;
}

function Stage({ live, feed, topic }: { live: Live; feed: Feed; topic: string }) {
  const state = withNames(withPrintableNames(live.state), shorten);
  const view = useLiveView(
    { ...state, topics: state.topics.filter(({ id }) => id === topic) },
    feed,
    [],
    shortenClient,
  );
  return <LiveStage view={view} t_us={live.t_us} loss={feed.loss.value} />;
}
