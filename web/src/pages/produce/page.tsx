import { useSignal } from "@preact/signals";
import type { Command, Spec, State } from "../../contract";
import { Buttons, type Action } from "../../controls/action";
import { Scene } from "../../frame/scene";
import { faultMenu } from "../../panel/actions";
import { revealNarration } from "../../shell/narration";
import { number, SECOND } from "../../text/format";
import { firstError } from "../../simulation/change";
import type { ActionResult, Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import { historyOf, KeyHistory } from "./key-history";
import { PLAYBACK, HOLD_MS, narrate } from "./narrator";
import { RecordDetails } from "./record-details";
import { RecordFields, SettingsSentence, type Draft } from "./settings";
import Stage from "./stage";
import { recordProgressOf } from "./record-progress";

const PRODUCER = "Orders";

/**
 * In a window narrower than this many pixels, the send form is a whole screen below the drawing, so the page scrolls up
 * after a send.
 */
const PHONE_BELOW = 720;

const SPEC: Spec = {
  v: 1,
  name: "Producing",
  stage: "produce",
  seed: 1,
  cluster: { brokers: 3 },
  topics: [{ id: "orders", partitions: 3, rf: 3 }],
  // `batch.size` is small, so that a burst of records fills a batch. The short metadata age and request timeout make
  // the producer notice new partitions and lost responses quickly.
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
  const draft = useSignal<Draft>({ key: "user-42", value: "2 coffees", count: "1" });
  const drafted = (count = 1) =>
    ({ type: "send", prod: PRODUCER, ...draft.value, key: draft.value.key || null, count }) as const;
  const player = useScenePlayer({ v: 1, spec: SPEC }, PLAYBACK, (player) => send(player, drafted()));
  const sendDraft = async () => {
    const [count, max] = [Number(draft.value.count), player.setup?.limits.send_count ?? 1];
    return Number.isInteger(count) && count >= 1 && count <= max
      ? send(player, drafted(count))
      : `Send from 1 to ${number(max)} records at once.`;
  };
  const sends = [
    { label: "Send", run: sendDraft },
    { label: "Send 10", run: () => send(player, drafted(10)) },
    {
      label: "Burst of many keys",
      run: () => send(player, { type: "send", prod: PRODUCER, value: draft.value.value, count: 80 }),
    },
  ];
  const droppedResponse = {
    label: "Send, and lose the answer",
    note: "the producer sends the batch again",
    run: () => dropResponse(player, drafted()),
  };
  const toFollower = ({ topics }: State): Action[] => {
    const partition = topics[0]?.partitions[draft.value.partition ?? 0];
    const to = partition?.isr.find((id) => id !== partition.leader);
    if (!partition || to === undefined) return [];
    // Send without a key, because the key might hash to a different partition.
    const run = () => send(player, { ...drafted(), key: null, partition: partition.id, to });
    return [{ label: "Send to a follower", note: `Broker ${to} refuses a record for P${partition.id}`, run }];
  };
  return (
    <Scene
      player={player}
      title="Producing"
      narration={narrate}
      stage={(view) => <Stage view={view} />}
      settings={({ state: { producers, topics } }) => (
        <>
          <RecordFields draft={draft} send={sendDraft} />
          {producers[0] && topics[0] && (
            <SettingsSentence player={player} producer={producers[0]} topic={topics[0]} draft={draft} />
          )}
        </>
      )}
      controls={() => (
        <span class="scene-keys">
          <Buttons actions={sends} />
        </span>
      )}
      faults={({ state }) => [droppedResponse, ...toFollower(state), ...faultMenu(state, player)]}
      panel={(view) => (
        <>
          <RecordDetails progress={recordProgressOf(view)} />
          <KeyHistory history={historyOf(view, recordProgressOf(view).sent?.d.key)} />
        </>
      )}
    />
  );
}

async function watch(player: Player, moves: ActionResult): ActionResult {
  const errorMessage = await moves;
  if (errorMessage) return errorMessage;
  player.play(HOLD_MS);
  if (innerWidth < PHONE_BELOW) revealNarration();
  return null;
}

const send = (player: Player, cmd: Command) => watch(player, player.command(cmd));

/** Drops the producer's inbound messages from the time the record is appended until the request times out. */
function dropResponse(player: Player, cmd: Command): ActionResult {
  const [target, rec] = [`prod:${PRODUCER}`, (player.view.value?.state.ledger.sent ?? 0) + 1];
  const until = (kind: string) => player.advance(15 * SECOND, [{ kinds: [kind], rec }]);
  return watch(
    player,
    firstError(
      player.command(cmd),
      until("log.appended"),
      player.command({ type: "fault", fault: "deaf", target }),
      until("producer.retry"),
      player.command({ type: "heal", target }),
    ),
  );
}
