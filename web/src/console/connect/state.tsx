import { capitalize, count } from "../../text/format";
import type { Connector } from "../api/schema";
import { Status, type Tone } from "../ui/status";

const TONES: Record<string, Tone> = { RUNNING: "ok", FAILED: "bad", PAUSED: "idle", STOPPED: "idle" };

/** The state of a connector or task, as Connect reports it. */
export function State({ state }: { state: string }) {
  return <Status tone={TONES[state] ?? "busy"}>{capitalize(state.toLowerCase())}</Status>;
}

/** Connect reports a connector as running even if all of its tasks have failed, so failed tasks are shown instead. */
export function ConnectorState({ state, tasks }: Connector) {
  const failed = tasks.filter((task) => task.state === "FAILED").length;
  return state === "RUNNING" && failed > 0 ? (
    <Status tone="bad">{count(failed, "task")} failed</Status>
  ) : (
    <State state={state} />
  );
}

/** Returns the Java stack traces of a connector and its tasks, each with its root cause. */
export function failuresOf({ trace, tasks }: Connector) {
  const sources = [
    { source: "The connector", trace },
    ...tasks.map(({ id, trace }) => ({ source: `Task ${id}`, trace })),
  ];
  return sources.flatMap(({ source, trace }) => (trace ? [{ source, trace, cause: rootCause(trace) }] : []));
}

const rootCause = (trace: string) =>
  trace
    .split("\nCaused by: ")
    .at(-1)
    ?.split("\n")[0]
    ?.replace(/^([a-z\d]+\.)+/, "");
