import { HOLD_MS, narrate, ROUND_US } from "../../cluster/narrator";
import { ClusterStage } from "../../cluster/stage";
import { Scene } from "../../frame/scene";
import type { Player } from "../../world/player";
import { useScenePlayer } from "../../world/use-player";
import type { View } from "../../world/view";
import { DEPARTURE, DIRECTOR, RUN } from "./opening";

const tell = (view: View) => narrate(view, "Pick anything to see what it does, or break something.");

function playFromDeparture(player: Player) {
  if (player.view.value?.t_us === ROUND_US) void player.advance(ROUND_US, DEPARTURE);
  player.play(HOLD_MS.record);
}

export default function Page() {
  const player = useScenePlayer({ ...RUN, t_us: ROUND_US }, DIRECTOR, playFromDeparture, import.meta.env.OPENING);
  return (
    <Scene
      player={player}
      title="Cluster"
      story={(view) => tell(view).say}
      stage={(view) => <ClusterStage state={view.state} t_us={view.t_us} ink={tell(view).ink} told={view.told} passed={view} />}
    />
  );
}
