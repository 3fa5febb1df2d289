import { HOLD_MS, narrateCluster, ROUND_US } from "../../cluster/narrator";
import { ClusterStage } from "../../cluster/stage";
import { Scene } from "../../frame/scene";
import { Section } from "../../panel/facts";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import type { View } from "../../simulation/view";
import { DEPARTURE, PLAYBACK, RUN } from "./opening";

const narrate = (view: View) => narrateCluster(view, "Select a component to inspect it, or break something.");

function playFromDeparture(player: Player) {
  if (player.view.value?.t_us === ROUND_US) void player.advance(ROUND_US, DEPARTURE);
  player.play(HOLD_MS.record);
}

const About = () => (
  <Section title="A whole Kafka cluster">
    <p>
      This is real broker and client code on a simulated network, with every component at once. New to Kafka?{" "}
      <a class="link" href="learn">
        Start with the guide
      </a>
      .
    </p>
  </Section>
);

export default function Page() {
  const player = useScenePlayer({ ...RUN, t_us: ROUND_US }, PLAYBACK, playFromDeparture, import.meta.env.OPENING);
  return (
    <Scene
      player={player}
      title="Cluster"
      claims={["a crash keeps the log", "one partition, one consumer"]}
      panel={() => <About />}
      narration={(view) => narrate(view).text}
      stage={(view) => (
        <ClusterStage
          state={view.state}
          t_us={view.t_us}
          highlight={narrate(view).highlight}
          tracked={view.tracked}
          passed={view}
        />
      )}
    />
  );
}
