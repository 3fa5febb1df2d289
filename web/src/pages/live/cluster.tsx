import { useSignal } from "@preact/signals";
import { partitionsOf } from "../../cluster/entities";
import { ClusterStage } from "../../cluster/stage";
import { ClusterTables } from "../../cluster/tables";
import { sentence } from "../../console/api/client";
import { PERIODS } from "../../console/events/model";
import { bytes, dateTime, timeOfDay, timeSpan } from "../../console/format";
import { printable } from "../../console/printable";
import { url } from "../../console/router";
import { Sidebar } from "../../console/sidebar";
import type { Id, Live } from "../../contract";
import { Setting } from "../../controls/setting";
import { Layout } from "../../frame/layout";
import { SelectionContext } from "../../marks/drawing";
import { Metrics } from "../../panel/metrics";
import { SelectionDetails } from "../../panel/selection";
import { isTextMode } from "../../shell/preferences";
import { duration, list, type NarrationText } from "../../text/format";
import { describeClient } from "./client-details";
import type { Excerpt } from "./excerpts";
import { ExploreCopy } from "./explore-copy";
import type { Feed, FeedError } from "./feed";
import { squareBytes } from "./flows";
import type { HealthSummary } from "./health";
import type { Past } from "./history";
import { FeedLost } from "./node";
import { NOT_RECORDED } from "./rewind";
import { LiveStage } from "./stage";
import { Groups, PastGroups, Problems, Summary } from "./summary";
import { LiveEvents, LiveTimeline } from "./timeline";
import { useLiveView, type LiveView } from "./view";

const UNREACHABLE: NarrationText = ["Your cluster is unreachable.", "This is its last known state."];

/** Shows the live cluster, read-only, with the same drawing as the simulated scenes. */
export function LiveCluster({ live, health, feed }: { live: Live; health: HealthSummary; feed: Feed }) {
  const { state, t_us } = live;
  const loss = feed.loss.value;
  const selected = useSignal<Id | null>(null);
  const view = useLiveView(state, feed, health.problems);
  const { history, goTo } = view;
  const { past } = history;
  const reveal = (id: Id, place = id) => {
    selected.value = id;
    goTo(view.at_ms, place);
  };
  return (
    <div class={loss ? "live stale" : "live"}>
      <Layout
        title="Topology"
        text={past ? narratePast(past) : loss ? UNREACHABLE : health.text}
        selected={selected}
        isBusy={view.at_ms !== null && !history.timeline && !history.error}
        sidebar={<Sidebar current="topology" hasTopology />}
        notice={loss && <FeedLost loss={loss} />}
        stage={
          past ? (
            <PastStage {...view.excerpt} />
          ) : (
            <LiveStage view={view} t_us={t_us} loss={loss} highlight={health.highlight} />
          )
        }
        settings={
          <>
            <TopicChoice {...view} /> {past ? <PastNotes {...past} /> : <LiveNotes {...view} />}
          </>
        }
        time={
          <>
            <LiveTimeline history={history} goTo={goTo} />
            <Keys view={view} live={{ ...live, state: view.state }} loss={loss} />
          </>
        }
        panel={
          <>
            {!past && (
              <SelectionDetails
                state={state}
                t_us={t_us}
                selected={selected}
                description={describeClient(selected.value, view.picture.clients)}
              />
            )}
            <LiveEvents history={history} goTo={goTo} />
            {past && <PastGroups {...past} />}
            {!past && (
              <>
                <Problems problems={health.problems} reveal={reveal} />
                <Groups state={view.state} reveal={reveal} />
                <Metrics state={state} t_us={t_us} />
                <Summary {...live} />
              </>
            )}
          </>
        }
      />
    </div>
  );
}

function narratePast({ at_ms, incident }: Past): NarrationText {
  const when = `This was your cluster at ${dateTime(at_ms)}.`;
  if (!incident) return [when, ""];
  const age_ms = at_ms - incident.started_at_ms;
  return [when, `${age_ms >= 1000 ? `${timeSpan(age_ms)} earlier: ` : ""}${printable(incident.text)}.`];
}

/** Nothing can be selected in the past, because the details of an entity are not recorded. */
function PastStage({ state }: Excerpt) {
  return (
    <SelectionContext.Provider value={null}>
      {isTextMode.value ? (
        <ClusterTables state={state} onlyReplicas />
      ) : (
        <ClusterStage state={state} t_us={0} hide={NOT_RECORDED} />
      )}
    </SelectionContext.Provider>
  );
}

function TopicChoice({ excerpts, excerpt, at_ms, goTo }: LiveView) {
  if (excerpts.length <= 1) return null;
  const idOf = ({ state }: Excerpt) => `part:${partitionsOf(state)[0]?.part}`;
  const choices = excerpts.map((it) => ({ value: idOf(it), label: it.name }));
  return (
    <>
      Showing <Setting<Id> name="Topics" value={idOf(excerpt)} choices={choices} onChange={(id) => goTo(at_ms, id)} />.
    </>
  );
}

function LiveNotes({ flows, picture: { omitted, state }, listing: { data, error } }: LiveView) {
  const problem = error?.message ?? data?.warnings[0];
  const hasSquares = flows.some(({ bytes_per_second }) => bytes_per_second > 0);
  return (
    <span class="aside">
      {!isTextMode.value && hasSquares && `A moving square is ${bytes(squareBytes(flows))}. `}
      {!isTextMode.value && omitted.length > 0 && (
        <>
          Not drawn: {list(omitted)}. See all clients of{" "}
          {state.topics.map(({ id }, index) => [
            index > 0 && " or ",
            <a class="link" href={url`topics/${id}/clients`}>
              {id}
            </a>,
          ])}
          .{" "}
        </>
      )}
      {problem && `Clients may be missing. ${sentence(problem)}`}
    </span>
  );
}

function PastNotes({ doubts }: Past) {
  return (
    <span class="aside">
      Rebuilt from events, which do not record offsets, clients or assignments.{" "}
      {doubts.length > 0 && (
        <span class="bad" role="status">
          The drawing may be inaccurate. {doubts.join(" ")}
        </span>
      )}
    </span>
  );
}

function Keys({ view: { history, goTo }, live, loss }: { view: LiveView; live: Live; loss: FeedError | null }) {
  const { past, length_ms, setLength } = history;
  const periods = PERIODS.map(({ length_ms, label }) => ({ value: length_ms, label }));
  return (
    <div class="keys">
      <span class="clock" data-testid="clock">
        {past ? timeOfDay(past.at_ms) : loss ? `updated ${duration(loss.age_us)} ago` : "live"}
      </span>
      <span class="period">
        Events of the last <Setting<number> name="Period" value={length_ms} choices={periods} onChange={setLength} />
      </span>
      <button class="aside" onClick={isTextMode.toggle}>
        {isTextMode.value ? "Show the drawing" : "Show as text"}
      </button>
      <button class="aside push" onClick={() => document.getElementById("invitations")?.scrollIntoView()}>
        Guide and scenarios
      </button>
      {past ? (
        <button class="button first" onClick={() => goTo(null)}>
          Back to live
        </button>
      ) : (
        <ExploreCopy live={live} />
      )}
    </div>
  );
}
