import { SENT_BY_HAND } from "../../cluster/journey";
import { clusterDirector, narrate } from "../../cluster/narrator";
import { ClusterStage } from "../../cluster/stage";
import { Buttons } from "../../controls/action";
import { Menu } from "../../controls/menu";
import { Scene } from "../../frame/scene";
import { useScenePlayer } from "../../world/use-player";
import type { View } from "../../world/view";
import { additions, benchOf, type Bench } from "./bench";
import { FineSettings } from "./fine-settings";
import { LATECOMER_RECALL, tellLatecomer } from "./latecomer";
import { SANDBOX_SPEC } from "./presets";
import { Sentence } from "./sentence";

const OF_CLUSTER = clusterDirector();
const DIRECTOR = { ...OF_CLUSTER, recall: OF_CLUSTER.recall?.concat(LATECOMER_RECALL) };
const tell = (view: View) => tellLatecomer(view) ?? narrate(view, "This cluster is yours: change any dotted word below.");

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: SANDBOX_SPEC }, DIRECTOR);
  const bench = benchOf(player);
  return (
    <Scene
      player={player}
      title="Sandbox"
      story={(view) => tell(view).say}
      stage={(view) => (
        <ClusterStage state={view.state} t_us={view.t_us} ink={tell(view).ink} told={view.told} passed={view} hide={["unbuilt"]} isLow />
      )}
      settings={() => bench && <Sentence {...bench} />}
      controls={() => bench && <Controls {...bench} />}
      panel={() => bench && <FineSettings {...bench} />}
    />
  );
}

function Controls(bench: Bench) {
  const { player, producer } = bench;
  const follow = (prod: string) => {
    player.pace.value = "story";
    return player.command({ type: "send", prod, value: SENT_BY_HAND }).finally(() => player.play());
  };
  return (
    <div class="scene-keys">
      <Menu look="button" items={additions(bench)}>
        Add or remove
      </Menu>
      {producer && <Buttons actions={[{ label: "Follow a record", run: () => follow(producer.id) }]} />}
    </div>
  );
}
