import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { toggleComparison } from "../compare/compared";
import type { Run } from "../contract";
import { useActionError } from "../controls/action";
import { useKeys } from "../controls/keys";
import { Menu } from "../controls/menu";
import { challenges } from "../shell/challenges";
import { docsLink } from "../shell/site";
import { readRunFile, writeLink } from "../simulation/permalink";
import type { Player } from "../simulation/player";
import type { View } from "../simulation/view";
import { Section } from "./facts";

const TIMEOUTS = docsLink("internals/explorer-contract#differences-from-a-cluster-with-kafkas-defaults");

/** Explains what is simulated, and shows what identifies the run: its seed and its digest. */
export function RunControls({ player, view }: { player: Player; view: View }) {
  return (
    <Section title="What is real here">
      <p>
        The brokers, KRaft controllers, group and transaction coordinators, Schema Registry, producers and consumers run
        the real code of Ottla {player.setup?.engine}, a Kafka-compatible platform.
      </p>
      <p>
        The source connector, sink connector and stream processor are stand-ins: small applications on Ottla’s client
        library. The manual shows how to run the real{" "}
        <a class="link" href={docsLink("develop/kafka-connect")}>
          Kafka Connect
        </a>{" "}
        and{" "}
        <a class="link" href={docsLink("develop/streams")}>
          Kafka Streams
        </a>
        .
      </p>
      <p>
        The network, disks and clock are simulated, so the same seed gives the same run. Some timeouts are{" "}
        <a class="link" href={TIMEOUTS}>
          shorter than Kafka’s defaults
        </a>
        .
      </p>
      <Seed player={player} t_us={view.t_us} />
      <p>
        Digest of all events so far: <code data-testid="digest">{view.digest}</code>
      </p>
    </Section>
  );
}

/** The actions on the run as a whole. They stay in view while the panel scrolls. */
export function RunActions({ player, view }: { player: Player; view: View }) {
  const [attempt, errorMessage] = useActionError();
  const chooser = useRef<HTMLInputElement>(null);
  const openChosen = async () => {
    const file = chooser.current?.files?.[0];
    if (chooser.current) chooser.current.value = "";
    return file && openRun(player, await readRunFile(file));
  };
  return (
    <div class="row run-actions">
      <Menu appearance="button" items={async () => (await import("../export/menu")).exportMenu(player)}>
        Export
      </Menu>
      <button class="button" onClick={() => chooser.current?.click()}>
        Open run
      </button>
      <button class="button" onClick={() => toggleComparison(player)}>
        {view.comparison ? "Stop comparing" : "Compare"}
      </button>
      <a class="button" href={location.pathname}>
        Start over
      </a>
      <input
        ref={chooser}
        type="file"
        accept=".json"
        aria-label="Run file"
        hidden
        onChange={() => attempt(openChosen)}
      />
      {errorMessage}
    </div>
  );
}

function Seed({ player, t_us }: { player: Player; t_us: number }) {
  const [attempt, errorMessage] = useActionError();
  const seed = String(player.setup?.run.seed ?? player.setup?.spec.seed ?? "");
  const [text, setText] = useState(seed);
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => setText(seed), [seed]);
  useKeys({
    s: () => {
      field.current?.focus();
      field.current?.select();
    },
  });
  const reseed = (text: string) =>
    attempt(async () =>
      /^\d{1,15}$/.test(text)
        ? player.restart({ seed: Number(text), t_us, commands: player.setup?.run.commands })
        : "A seed is a whole number of at most 15 digits.",
    );
  return (
    <form
      class="row seed"
      onSubmit={(event) => {
        event.preventDefault();
        void reseed(text.trim());
      }}
    >
      <label>
        Seed{" "}
        <input
          ref={field}
          class="field"
          size={8}
          inputMode="numeric"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <button type="button" class="button" onClick={() => reseed(String(Math.floor(Math.random() * 100_000)))}>
        Random seed
      </button>
      {errorMessage}
    </form>
  );
}

/** Opens a run in the current scene if it belongs there. Otherwise opens its scenario page or the sandbox. */
async function openRun(player: Player, run: Run) {
  const path =
    challenges().find(({ slug }) => slug === run.scenario)?.path ??
    (run.scenario ? `explore/run/${encodeURIComponent(run.scenario)}` : "explore/sandbox");
  if (!run.scenario && !run.spec) return "This run file contains neither a scenario nor a spec.";
  player.pause();
  const isSceneRun = run.spec?.name !== undefined && run.spec.name === player.sceneSpec?.name;
  if (isSceneRun || location.pathname.replace(/\/$/, "").endsWith(path)) return player.open(run);
  return location.assign(await writeLink(path, run));
}
