import { clusterDirector, narrate, ROUND_US } from "../../cluster/narrator";
import { CLUSTER_SPEC } from "../../cluster/spec";
import { ClusterStage } from "../../cluster/stage";
import { Scene } from "../../frame/scene";
import { SECOND } from "../../words/format";
import type { Player } from "../../world/player";
import { useScenePlayer } from "../../world/use-player";
import type { View } from "../../world/view";

const DIRECTOR = clusterDirector("Orders");
const tell = (view: View) => narrate(view, "Pick anything to see what it does, or break something.");

/** Skips the producers' pause, so that a record flies as soon as there is a picture. */
function playFromNextRequest(player: Player) {
  void player.advance(SECOND, [{ kinds: ["producer.request"] }]);
  player.play();
}

export default function Page() {
  // The scene opens with records in the logs, and with time to read one sentence before a record is followed.
  const player = useScenePlayer({ v: 1, spec: CLUSTER_SPEC, t_us: ROUND_US - 3 * SECOND }, DIRECTOR, playFromNextRequest);
  return (
    <Scene
      player={player}
      title="Cluster"
      story={(view) => tell(view).say}
      stage={(view) => <ClusterStage state={view.state} t_us={view.t_us} ink={tell(view).ink} told={view.told} passed={view} />}
    />
  );
}
