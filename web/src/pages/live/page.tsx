import type { Health } from "../../console/api/schema";
import { useApi } from "../../console/api/use-api";
import { Sidebar } from "../../console/sidebar";
import { DialogOutlet } from "../../console/ui/dialog";
import { Bar } from "../../shell/bar";
import { useTitle } from "../../shell/route";
import { IS_SITE } from "../../shell/site";
import { withPrintableNames } from "./clients";
import { LiveCluster } from "./cluster";
import { Feed } from "./feed";
import { Landing } from "./landing";
import { FeedLost, FirstRecord } from "./node";
import { narrateHealth } from "./health";
import "../../console/styles/index.css";
import "./live.css";

const feed = new Feed();
// The static site has no node, but its build evaluates every page.
if (!IS_SITE) void feed.run();

/** Shows the landing section. If the live cluster has topics or problems, shows the cluster above that section. */
export default function Page() {
  useTitle("Topology");
  const [reported, loss] = [feed.live.value, feed.loss.value];
  const live = reported && { ...reported, state: withPrintableNames(reported.state) };
  const checked = useApi<Health>(IS_SITE ? null : "health");
  const health = live && narrateHealth(checked, live.state);
  if (live && health && (live.state.topics.length > 0 || health.problems.length > 0)) {
    return (
      <>
        <LiveCluster live={live} health={health} feed={feed} />
        <aside id="invitations" aria-label="Guide and scenarios">
          <Landing heading="h2" />
        </aside>
        <div class="console dialogs">
          <DialogOutlet />
        </div>
      </>
    );
  }
  const isLoading = !live && !loss;
  return (
    <div class="console">
      <Bar />
      <Sidebar current="topology" hasTopology />
      <main aria-busy={isLoading}>
        {!isLoading && (
          <Landing heading="h1">
            {loss ? <FeedLost loss={loss} /> : live && health && <FirstRecord live={live} text={health.text} />}
          </Landing>
        )}
      </main>
      <DialogOutlet />
    </div>
  );
}
