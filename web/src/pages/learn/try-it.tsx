import { useEffect, useState } from "preact/hooks";
import type { Live } from "../../contract";
import { Command, commandLine } from "../../controls/command";
import { Link } from "../../guide/prose";
import { docsLink, IS_SITE } from "../../shell/site";
import { spelledCount } from "../../text/format";
import { fetchState } from "../live/feed";
import type { Exercise } from "./exercises";
import "./try-it.css";

/** The ports differ from the defaults, which the node that serves this page may be using. */
const CLUSTER_PORTS = { kafka: 9192, http: 9180 };

/** The section at the end of a chapter, with commands to run against a real node. */
export function TryIt({ exercise: { brokers = 1, tasks } }: { exercise: Exercise }) {
  const live = useLiveCluster();
  // An exercise that kills a broker always gets its own cluster.
  const isUsable =
    live?.cluster.bootstrap && live.state.brokers.length >= brokers && !tasks.some(({ isForNode }) => isForNode);
  return (
    <section class="try-it">
      <h2>Try it on a real {brokers > 1 ? "cluster" : "broker"}</h2>
      <ol>
        <li>
          {isUsable ? (
            <>
              <p>Point your terminal at the node that serves this page.</p>
              <Command text={`export OTTLA_BOOTSTRAP=${live.cluster.bootstrap}`} />
            </>
          ) : (
            <StartCluster brokers={brokers} />
          )}
        </li>
        {tasks.map(({ text, run, output }) => (
          <li>
            <p>{text}</p>
            <Command text={run} />
            {typeof output === "string" && <samp>{output}</samp>}
          </li>
        ))}
      </ol>
    </section>
  );
}

function StartCluster({ brokers }: { brokers: number }) {
  const { kafka, http } = CLUSTER_PORTS;
  const options = brokers > 1 ? ["--nodes", brokers, "--port", kafka, "--http-port", http].map(String) : [];
  const port = brokers > 1 ? kafka : 9092;
  return (
    <>
      <p>
        Start {spelledCount(brokers, "temporary broker")} with <Link to={docsLink("start/install")}>Ottla</Link>.
      </p>
      <Command text={commandLine(["start", "--ephemeral", ...options])} />
      <p>Continue in a second terminal.</p>
      <Command text={`export OTTLA_BOOTSTRAP=localhost:${port}`} />
    </>
  );
}

/** Returns the cluster of the node that serves the page, or `undefined` if there is none or it has not responded. */
function useLiveCluster() {
  const [live, setLive] = useState<Live>();
  useEffect(() => {
    if (IS_SITE) return;
    fetchState().then(
      (result) => typeof result !== "string" && setLive(result),
      () => {},
    );
  }, []);
  return live;
}
