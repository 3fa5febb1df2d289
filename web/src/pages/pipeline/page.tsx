import type { State } from "../../contract";
import { Setting } from "../../controls/setting";
import { Scene } from "../../frame/scene";
import { setter } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import { count, duration, SECOND } from "../../text/format";
import { faults } from "./faults";
import { narrate, PLAYBACK } from "./narrator";
import { PROCESSOR, PRODUCER, SPEC } from "./spec";
import Stage from "./stage";

const RATES = [0, 1, 2].map((value) => ({ value, label: count(value, "order") }));
const GUARANTEES = [
  { value: true, label: "with transactions", note: "exactly-once for read_committed consumers" },
  { value: false, label: "without transactions", note: "at-least-once: a crash causes duplicates" },
];
const INTERVALS = [0.5, 2.5, 5].map((seconds) => ({ value: seconds * SECOND, label: duration(seconds * SECOND) }));

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: SPEC }, PLAYBACK);
  return (
    <Scene
      player={player}
      title="Transactions"
      claims={["read_committed hides open and aborted records"]}
      narration={(view) => narrate(view).text}
      stage={(view) => <Stage view={view} highlight={narrate(view).highlight} />}
      settings={({ state }) => <SettingsSentence state={state} player={player} />}
      faults={({ state }) => faults(state, player)}
      hasLedger={false}
    />
  );
}

function SettingsSentence({ state, player }: { state: State; player: Player }) {
  const producer = state.producers.find(({ id }) => id === PRODUCER);
  const processor = state.groups.find(({ id }) => id === PROCESSOR);
  if (!producer || !processor) return null;
  return (
    <p>
      checkout sends{" "}
      <Setting<number>
        name="Rate"
        value={producer.rate}
        choices={RATES}
        onChange={setter(player, `prod:${PRODUCER}`, "rate")}
      />{" "}
      per second. invoicer runs{" "}
      <Setting<boolean>
        name="Transactions"
        value={processor.is_transactional}
        choices={GUARANTEES}
        onChange={setter(player, `group:${PROCESSOR}`, "is_transactional")}
      />{" "}
      and commits after{" "}
      <Setting<number>
        name="Commit interval"
        value={processor.commit_interval_us}
        choices={INTERVALS}
        onChange={setter(player, `group:${PROCESSOR}`, "commit_interval_us")}
      />
      .
    </p>
  );
}
