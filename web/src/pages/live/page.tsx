import { Bar } from "../../shell/bar";
import { useTitle } from "../../shell/route";
import { IS_SITE } from "../../shell/site";
import { LiveCluster } from "./cluster";
import { Feed } from "./feed";
import { Invitations } from "./invitations";
import { FeedLost, FirstRecord } from "./node";
import { judge } from "./verdict";
import "./live.css";

const feed = new Feed();
if (!IS_SITE) void feed.run();

/** A cluster that has topics or trouble comes first. Otherwise the invitations do. */
export default function Page() {
  useTitle(IS_SITE ? "Watch a Kafka cluster work" : "Live cluster");
  const [live, loss] = [feed.live.value, feed.loss.value];
  const verdict = live && judge(live);
  if (live && verdict && (live.state.topics.length > 0 || !verdict.isHealthy)) {
    return (
      <>
        <LiveCluster live={live} verdict={verdict} loss={loss} />
        <aside id="invitations" aria-label="Scenarios and guide">
          <Invitations heading="h2" />
        </aside>
      </>
    );
  }
  const isAwaited = !IS_SITE && !live && !loss;
  return (
    <>
      <Bar />
      <main aria-busy={isAwaited}>
        {!isAwaited && (
          <Invitations heading="h1">
            {loss ? <FeedLost loss={loss} /> : live && verdict && <FirstRecord live={live} say={verdict.say} />}
          </Invitations>
        )}
      </main>
    </>
  );
}
