import { useSignal, type Signal } from "@preact/signals";
import { partitionsOf } from "../../cluster/entities";
import type { Spec, State } from "../../contract";
import { ACKS } from "../../controls/choices";
import { Setting } from "../../controls/setting";
import { Scene } from "../../frame/scene";
import { range } from "../../marks/geometry";
import { duration, SECOND } from "../../text/format";
import { setter } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import { faults } from "./faults";
import { PLAYBACK, narrate } from "./narrator";
import Stage from "./stage";
import { LeaderCandidates } from "./leader-candidates";
import { UnsafeReader } from "./unsafe-reader";

const specFor = (rf: number): Spec => ({
  v: 1,
  name: "Replication",
  stage: "replication",
  seed: 1,
  // Shorten the timeouts. Kafka's defaults (30 s for replica lag, 2 min for delivery) take too long to watch.
  cluster: { brokers: rf, config: { "replica.lag.time.max.ms": "10000" } },
  topics: [{ id: "orders", partitions: 1, rf, config: { "min.insync.replicas": "2" } }],
  producers: [
    {
      id: "Orders",
      topic: "orders",
      rate: 1,
      keys: { dist: "counter", prefix: "order-", from: 1000 },
      config: { "delivery.timeout.ms": "20000" },
    },
  ],
  groups: [{ id: "billing", topic: "orders", members: 1, commit: "auto" }],
});

/** A run that starts with some records in the log. */
const runFor = (rf: number) => ({ v: 1, spec: specFor(rf), t_us: 11 * SECOND }) as const;

const REPLICATION_FACTORS = [2, 3, 4, 5].map((value) => ({ value, note: "starts a new run" }));

const ELECTIONS = [
  { value: "false", label: "disabled", note: "the partition stays offline until a complete replica returns" },
  { value: "true", label: "enabled", note: "an out-of-sync replica may lead; the records that it lacks are lost" },
];

const READ_LIMITS = [
  { value: false, label: "the high watermark", note: "enforced by every broker" },
  { value: true, label: "the LEO (what if)", note: "not possible in Kafka; shows what could go wrong" },
];

export default function Page() {
  const player = useScenePlayer(runFor(3), PLAYBACK);
  const isUnsafe = useSignal(false);
  const hasUnsafeReader = isUnsafe.value;
  return (
    <Scene
      player={player}
      title="Replication"
      claims={["the high watermark waits for the ISR", "a crash keeps the log"]}
      narration={(view) => narrate(view, hasUnsafeReader).text}
      stage={(view) => (
        <Stage view={view} highlight={narrate(view, hasUnsafeReader).highlight} hasUnsafeReader={hasUnsafeReader} />
      )}
      settings={({ state }) => <SettingsSentence isUnsafe={isUnsafe} state={state} player={player} />}
      faults={({ state }) => faults(state, player)}
      panel={({ state, pastEvents }) => {
        const partition = partitionsOf(state)[0]?.partition;
        return (
          <>
            {hasUnsafeReader && partition && <UnsafeReader partition={partition} past={pastEvents} />}
            <LeaderCandidates state={state} player={player} />
          </>
        );
      }}
    />
  );
}

function SettingsSentence({ state, player, isUnsafe }: { state: State; player: Player; isUnsafe: Signal<boolean> }) {
  const [topic, producer] = [partitionsOf(state)[0]?.topic, state.producers[0]];
  if (!topic || !producer) return null;
  const ofTopic = (name: string) => ({ name, onChange: setter(player, `topic:${topic.id}`, name) });
  const [acks = "", unclean] = [producer.config.acks, "unclean.leader.election.enable"];
  return (
    <p>
      The replication factor is{" "}
      <Setting
        name="Replication factor"
        value={topic.rf}
        choices={REPLICATION_FACTORS}
        onChange={(rf) => player.open(runFor(rf))}
      />
      , and <code>min.insync.replicas</code> is{" "}
      <Setting
        {...ofTopic("min.insync.replicas")}
        value={String(topic.min_isr)}
        choices={range(1, topic.rf + 1).map(String)}
      />
      . The producer waits {duration(Number(producer.config["delivery.timeout.ms"]) * 1000)} for{" "}
      <Setting name="acks" value={acks} choices={ACKS} onChange={setter(player, `prod:${producer.id}`, "acks")} /> (
      <code>acks={acks}</code>). Followers may lag for {duration(topic.lag_max_us)} (
      <code>replica.lag.time.max.ms</code>). Unclean leader election is{" "}
      <Setting {...ofTopic(unclean)} value={topic.config[unclean] ?? "false"} choices={ELECTIONS} />. Consumers read up
      to{" "}
      <Setting<boolean>
        name="Read limit"
        value={isUnsafe.value}
        choices={READ_LIMITS}
        onChange={(value) => (isUnsafe.value = value)}
      />
      .
    </p>
  );
}
