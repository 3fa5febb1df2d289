import { partitionsOf } from "../../cluster/entities";
import { clusterPlayback, narrateCluster } from "../../cluster/narrator";
import { ClusterStage } from "../../cluster/stage";
import type { State } from "../../contract";
import { Buttons } from "../../controls/action";
import { Menu } from "../../controls/menu";
import { Scene } from "../../frame/scene";
import { useScenePlayer } from "../../simulation/use-player";
import type { View } from "../../simulation/view";
import { additions, sandboxContextOf, type SandboxContext } from "./context";
import { AdvancedSettings } from "./advanced-settings";
import { LATE_GROUP_HISTORY, narrateLateGroup } from "./late-group";
import { SANDBOX_SPEC } from "./presets";
import { SettingsSentence } from "./settings";

const CLUSTER_PLAYBACK = clusterPlayback();
const PLAYBACK = { ...CLUSTER_PLAYBACK, historyQueries: CLUSTER_PLAYBACK.historyQueries?.concat(LATE_GROUP_HISTORY) };
const narrate = (view: View) => narrateLateGroup(view) ?? narrateCluster(view, invitation(view.state));

function invitation(state: State): string {
  const used = partitionsOf(state).flatMap(({ partition }) => partition.replicas.map(({ id }) => id));
  const empty = state.brokers.find(({ id, is_draining }) => !is_draining && !used.includes(id));
  return empty && used.length > 0
    ? `Replicas never move on their own. Select Broker ${empty.id} to move one there.`
    : "Change any underlined setting below, or break something.";
}

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: SANDBOX_SPEC }, PLAYBACK);
  const sandbox = sandboxContextOf(player);
  return (
    <Scene
      player={player}
      title="Sandbox"
      claims={[
        "a crash keeps the log",
        "one partition, one consumer",
        "a replication factor is in effect or explained",
      ]}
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
      settings={() => sandbox && <SettingsSentence {...sandbox} />}
      controls={() => sandbox && <Controls {...sandbox} />}
      panel={() => sandbox && <AdvancedSettings {...sandbox} />}
    />
  );
}

function Controls(sandbox: SandboxContext) {
  const { player, producer } = sandbox;
  const follow = (prod: string) => {
    player.pace.value = "narrated";
    return player.command({ type: "send", prod }).finally(() => player.play());
  };
  return (
    <div class="scene-keys">
      <Menu appearance="button" items={additions(sandbox)}>
        Add or remove
      </Menu>
      {producer && <Buttons actions={[{ label: "Send and follow a record", run: () => follow(producer.id) }]} />}
    </div>
  );
}
