import type { Group, Partition } from "../../contract";
import { Buttons } from "../../controls/action";
import { COMMITS } from "../../controls/choices";
import { Setting, type Choice } from "../../controls/setting";
import { Scene } from "../../frame/scene";
import { range } from "../../marks/geometry";
import { Facts, Section } from "../../panel/facts";
import { Rewind } from "../../panel/rewind";
import { number } from "../../text/format";
import { setter } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import { consumerActions, crashes, modeOf, seek, setMode, type Mode } from "./actions";
import { PLAYBACK, narrate } from "./narrator";
import { GROUP, specWith } from "./spec";
import Stage from "./stage";

const MODES = [
  { value: "manual", label: "step by step", note: "you poll, process and call commitSync()" },
  ...COMMITS,
  { value: "transaction", label: "in a transaction", note: "output and offsets commit atomically: exactly-once" },
] as Choice<Mode>[];
const EXTERNAL_SYSTEMS = [
  { value: false, label: "not idempotent", note: "a reprocessed record takes effect twice, such as a second charge" },
  { value: true, label: "idempotent", note: "it recognizes a reprocessed record by its id, and ignores it" },
];

interface ConsumerProps {
  group: Group;
  partition: Partition;
  player: Player;
}

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: specWith("manual") }, PLAYBACK, (player) => player.pause());
  const state = player.view.value?.state;
  const [group, partition] = [state?.groups[0], state?.topics[0]?.partitions[0]];
  const props = group && partition && { group, partition, player };
  return (
    <Scene
      player={player}
      title="Offsets"
      claims={["the lag is what follows the committed offset", "an early commit is not at-least-once"]}
      narration={narrate}
      stage={(view) => <Stage view={view} highlight={null} />}
      settings={() => props && <SettingsSentence {...props} />}
      controls={({ state }) => (
        <span class="scene-keys">
          <Buttons key={group && modeOf(group)} actions={consumerActions(player, state)} />
        </span>
      )}
      faults={() => crashes(player, group?.is_idempotent)}
      panel={({ t_us }) =>
        props && (
          <>
            <LagCalculation {...props} />
            <Deliveries {...props} t_us={t_us} />
          </>
        )
      }
      hasLedger={false}
    />
  );
}

function SettingsSentence({ group, partition: { start, hw }, player }: ConsumerProps) {
  const position = group.offsets[0]?.position;
  const offsets = [...new Set([start, ...range(Math.max(start, hw - 9), hw + 1)])].map((value) => ({
    value,
    note: value === start ? "the start of the log" : value === hw ? "the end of the log" : undefined,
  }));
  const isAuto = group.commit === "auto" || group.commit === "background";
  return (
    <p>
      The consumer commits{" "}
      <Setting
        name="Commit mode"
        value={modeOf(group)}
        choices={MODES}
        onChange={(mode) => setMode(player, group, mode)}
      />{" "}
      (<code>enable.auto.commit={String(isAuto)}</code>). It also updates an external system, which is{" "}
      <Setting<boolean>
        name="External system"
        value={group.is_idempotent}
        choices={EXTERNAL_SYSTEMS}
        onChange={setter(player, GROUP, "is_idempotent")}
      />
      .{" "}
      {position != null && (
        <>
          Its next poll starts at offset{" "}
          <Setting name="Seek" value={position} choices={offsets} onChange={(to) => seek(player, to)} /> (
          <code>seek()</code>).
        </>
      )}
    </p>
  );
}

function LagCalculation({ group, partition: { leo } }: ConsumerProps) {
  const { committed = null, lag = null } = group.offsets[0] ?? {};
  const base = committed ?? leo - (lag ?? 0);
  return (
    <Section title="Consumer lag">
      <Facts
        rows={[
          { name: "Log end offset (LEO)", value: leo },
          { name: committed === null ? "Starting offset" : "Committed offset", value: base, testId: "lag-base" },
          {
            name: "Lag",
            value: `${number(leo)} − ${number(base)} = ${number(lag)}`,
            appearance: "sum",
            testId: "lag-sum",
          },
        ]}
      />
      <p>
        {committed === null
          ? "Until the first commit, lag is counted here from the offset at which the group started."
          : "The committed offset is the next offset to read, normally the last processed offset + 1."}
      </p>
    </Section>
  );
}

function Deliveries({ group, t_us, player }: ConsumerProps & { t_us: number }) {
  const badIf = (value: number) => ({ value, appearance: value > 0 ? ("bad" as const) : undefined });
  return (
    <Section title="Records consumed">
      <Facts
        rows={[
          { name: "Delivered", value: group.delivered },
          { name: "Processed", value: group.processed, testId: "processed" },
          { name: "Redelivered", value: group.duplicates, testId: "duplicates" },
          { name: "Applied twice externally", ...badIf(group.applied_twice), testId: "applied-twice" },
          (group.is_idempotent || group.absorbed > 0) && {
            name: "Ignored as duplicates",
            value: group.absorbed,
            testId: "absorbed",
          },
          { name: "Skipped after a crash", ...badIf(group.skipped), testId: "lost" },
        ]}
      />
      {group.is_transactional ? (
        <p>Exactly-once holds only within Kafka. An abort does not undo an update to an external system.</p>
      ) : (
        group.duplicates > 0 && <p>At-least-once delivery can repeat records, so processing should be idempotent.</p>
      )}
      {group.skipped > 0 && <p>A commit before processing can skip records. Rewind to read them from the log again.</p>}
      <div class="row">
        <Rewind t_us={t_us} seek={(to) => seek(player, to)} />
      </div>
    </Section>
  );
}
