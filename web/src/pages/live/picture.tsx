import { useEffect, useState } from "preact/hooks";
import type { Live } from "../../contract";
import { withPrintableNames } from "./clients";
import { Feed } from "./feed";
import { LiveStage } from "./stage";
import { useLiveView } from "./view";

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
  const state = withPrintableNames(live.state);
  const view = useLiveView({ ...state, topics: state.topics.filter(({ id }) => id === topic) }, feed, []);
  return <LiveStage view={view} t_us={live.t_us} loss={feed.loss.value} />;
}
