import { useSignal } from "@preact/signals";
import type { Command, Spec } from "../../contract";
import { Buttons } from "../../controls/action";
import { Scene } from "../../frame/scene";
import { faultMenu } from "../../panel/actions";
import { SECOND } from "../../words/format";
import { inTurn } from "../../world/change";
import type { Outcome, Player } from "../../world/player";
import { useScenePlayer } from "../../world/use-player";
import { DIRECTOR, HOLD_MS, tell } from "./narrator";
import { Receipt } from "./receipt";
import { RecordFields, Sentence, type Draft } from "./sentence";
import Stage from "./stage";
import { tripOf } from "./trip";

const PRODUCER = "Orders";

const SPEC: Spec = {
  v: 1,
  name: "Producing",
  stage: "produce",
  seed: 1,
  cluster: { brokers: 3 },
  topics: [{ id: "orders", partitions: 3, rf: 3 }],
  // Batches are small, so that a burst fills them. The producer soon learns of new partitions, and soon misses an answer.
  producers: [
    {
      id: PRODUCER,
      topic: "orders",
      keys: { dist: "uniform", prefix: "user-", n: 50 },
      config: { "batch.size": "512", "metadata.max.age.ms": "250", "request.timeout.ms": "3000" },
    },
  ],
};

export default function Page() {
  const draft = useSignal<Draft>({ key: "user-42", value: "2 coffees" });
  const drafted = (count = 1): Command => ({ type: "send", prod: PRODUCER, ...draft.value, key: draft.value.key || null, count });
  const player = useScenePlayer({ v: 1, spec: SPEC }, DIRECTOR, (player) => send(player, drafted()));
  const sends = [
    { label: "Send", run: () => send(player, drafted()) },
    { label: "Send 10", run: () => send(player, drafted(10)) },
    { label: "Burst of many keys", run: () => send(player, { type: "send", prod: PRODUCER, value: draft.value.value, count: 80 }) },
  ];
  const lostAnswer = {
    label: "Send, and lose the answer",
    note: "the producer sends the batch again",
    run: () => loseAnswer(player, drafted()),
  };
  return (
    <Scene
      player={player}
      title="Producing"
      story={tell}
      stage={(view) => <Stage view={view} />}
      settings={({ state: { producers, topics } }) => (
        <>
          <RecordFields draft={draft} send={() => send(player, drafted())} />
          {producers[0] && topics[0] && <Sentence player={player} producer={producers[0]} topic={topics[0]} draft={draft} />}
        </>
      )}
      controls={() => (
        <span class="scene-keys">
          <Buttons actions={sends} />
        </span>
      )}
      faults={({ state }) => [lostAnswer, ...faultMenu(state, player)]}
      panel={(view) => <Receipt trip={tripOf(view)} />}
    />
  );
}

async function watch(player: Player, moves: Outcome): Outcome {
  const refusal = await moves;
  if (!refusal) player.play(HOLD_MS);
  return refusal;
}

const send = (player: Player, cmd: Command) => watch(player, player.command(cmd));

/** The producer is deaf from the moment its record is stored until it gives the request up. */
function loseAnswer(player: Player, cmd: Command): Outcome {
  const [target, rec] = [`prod:${PRODUCER}`, (player.view.value?.state.ledger.sent ?? 0) + 1];
  const until = (kind: string) => player.advance(15 * SECOND, [{ kinds: [kind], rec }]);
  return watch(
    player,
    inTurn(
      player.command(cmd),
      until("log.appended"),
      player.command({ type: "fault", fault: "deaf", target }),
      until("producer.retry"),
      player.command({ type: "heal", target }),
    ),
  );
}
