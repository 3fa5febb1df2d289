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
import { exampleValue, INVALID_VALUE } from "./schemas";
import { RecordFields, setSchema, SettingsSentence, type Draft } from "./settings";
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
  registry: {},
  topics: [{ id: "orders", partitions: 3, rf: 3 }],
  // `batch.size` is small, so that a burst of records fills a batch. The short metadata age and request timeout make
  // the producer notice new partitions and lost responses quickly.
  producers: [
    {
      id: PRODUCER,
      topic: "orders",
      keys: { dist: "counter", prefix: "user-", from: 101 },
      config: { "batch.size": "512", "metadata.max.age.ms": "250", "request.timeout.ms": "3000" },
    },
  ],
};

export default function Page() {
  const draft = useSignal<Draft>({ key: "user-42", count: "1" });
  const player: Player = useScenePlayer({ v: 1, spec: SPEC }, PLAYBACK, (player) => send(player, drafted()));
  const drafted = (count = 1) => {
    const { key, partition, value = exampleValue(player.view.value?.state.producers[0]?.schema ?? null) } = draft.value;
    return { type: "send", prod: PRODUCER, key: key || null, value, partition, count } as const;
  };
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
      label: "Send 80 different keys",
      run: () => send(player, { type: "send", prod: PRODUCER, value: drafted().value, count: 80 }),
    },
  ];
  const droppedResponse = {
    label: "Send, and drop the ack",
    note: "the producer retries the batch",
    run: () => dropResponse(player, drafted()),
  };
  const toFollower = ({ topics }: State): Action[] => {
    const partition = topics[0]?.partitions[draft.value.partition ?? 0];
    const to = partition?.isr.find((id) => id !== partition.leader);
    if (!partition || to === undefined) return [];
    // Send without a key, because the key might hash to a different partition.
    const run = () => send(player, { ...drafted(), key: null, partition: partition.id, to });
    return [{ label: "Send to a follower", note: `Broker ${to} rejects a record for P${partition.id}`, run }];
  };
  const schemaErrors = ({ producers: [producer], registry }: State): Action[] => {
    if (!producer) return [];
    const latest = registry?.subjects[0]?.versions.at(-1)?.schema;
    const isOff = producer.schema === null;
    const incompatible = latest === "changed_type" ? "base" : "changed_type";
    return [
      {
        label: "Send an invalid value",
        note: "the serializer rejects it",
        disabled: isOff ? "Turn Schema Registry on first." : undefined,
        run: () => send(player, { ...drafted(), value: INVALID_VALUE }),
      },
      {
        label: "Send with an incompatible schema",
        note: "Schema Registry rejects the schema",
        disabled: isOff || !latest ? "Turn Schema Registry on and send a record first." : undefined,
        run: async () => (await setSchema({ player, producer, draft }, incompatible)) ?? send(player, drafted()),
      },
    ];
  };
  return (
    <Scene
      player={player}
      title="Producing"
      claims={["a record keeps its offset"]}
      // The first record is sent as the page opens, so the instruction would only flash.
      narration={(view) => (view.state.ledger.sent === 0 && player.isBusy.value ? ["", ""] : narrate(view))}
      stage={(view) => <Stage view={view} />}
      settings={({ state: { producers, topics } }) =>
        producers[0] &&
        topics[0] && (
          <>
            <RecordFields player={player} producer={producers[0]} draft={draft} send={sendDraft} />
            <SettingsSentence player={player} producer={producers[0]} topic={topics[0]} draft={draft} />
          </>
        )
      }
      controls={() => (
        <span class="scene-keys">
          <Buttons actions={sends} />
        </span>
      )}
      faults={({ state }) => [
        droppedResponse,
        ...toFollower(state),
        ...schemaErrors(state),
        ...faultMenu(state, player),
      ]}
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
