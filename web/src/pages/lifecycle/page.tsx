import { signal } from "@preact/signals";
import { useContext } from "preact/hooks";
import { INCIDENTS, narrateIncident } from "../../cluster/incidents";
import { ClusterStage } from "../../cluster/stage";
import { Buttons } from "../../controls/action";
import { useKeys } from "../../controls/keys";
import { Scene } from "../../frame/scene";
import { HeightContext } from "../../marks/height";
import { Section } from "../../panel/facts";
import { duration, type NarrationText } from "../../text/format";
import { firstError } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { useScenePlayer } from "../../simulation/use-player";
import type { PlaybackConfig, StageProps, View } from "../../simulation/view";
import { ClientInset, INSET_HEIGHT } from "./client-inset";
import { CODE, type Language } from "./code";
import { currentStep, eventsOf, filterOf, isOver, KEY, REC, SENT_US, SPEC, STEPS } from "./steps";
import "./lifecycle.css";

/** Events that can occur between the nine lifecycle steps (`STEPS`) if the user injects a fault. */
const DETOURS = [{ kinds: ["fault.injected", "leader.elected", "part.offline", "member.expired"] }];

const PLAYBACK: PlaybackConfig = {
  narrationSteps: () => [...STEPS.map(filterOf), ...DETOURS],
  hold: () => 4000,
  speed: () => 4,
  pausesAt: isOver,
  follow: () => REC,
  historyQueries: [{ list: DETOURS, limit: 1 }],
  list: [{ rec: REC }, ...INCIDENTS],
};

const language = signal<Language>("Java");

const begin = (player: Player) => player.advance(SENT_US, [filterOf(STEPS[0])]);

export default function Page() {
  const player = useScenePlayer({ v: 1, spec: SPEC }, PLAYBACK, begin);
  return (
    <Scene
      player={player}
      title="One record"
      claims={["a crash keeps the log"]}
      narration={(view) => narrate(view).text}
      hasSteps
      stage={(view) => <Stage view={view} highlight={narrate(view).highlight} />}
      time={(view) => <StepTimeline view={view} player={player} />}
      controls={(view) => <BackAndNext view={view} player={player} />}
      faults={() => []}
      panel={(view) => <AboutStep view={view} player={player} />}
      hasLedger={false}
    />
  );
}

function Stage({ view, highlight }: StageProps) {
  return (
    <>
      <ClientInset view={view} />
      <HeightContext.Provider value={useContext(HeightContext) - INSET_HEIGHT}>
        <ClusterStage state={view.state} t_us={view.t_us} highlight={highlight} tracked={view.tracked} passed={view} />
      </HeightContext.Provider>
    </>
  );
}

function narrate(view: View): { text: NarrationText; highlight: string | null } {
  const index = currentStep(view);
  const [step, event, detour] = [STEPS[index], eventsOf(view)[index], view.pastEvents.at(-1)];
  if (!step || !event)
    return {
      text: [`Producer Orders is about to send ${KEY}.`, "Nine steps lead from producer.send() to commitSync()."],
      highlight: null,
    };
  return (
    (detour && detour.seq > event.seq && narrateIncident(detour, view.state)) || {
      text: step.text(event, view),
      highlight: `rec:${REC}`,
    }
  );
}

interface Props {
  view: View;
  player: Player;
}

/** Shows the nine steps, each with the time elapsed since `send()`. */
function StepTimeline({ view, player }: Props) {
  const [events, current] = [eventsOf(view), currentStep(view)];
  return (
    <ol class="stops" aria-label="Steps">
      {STEPS.map((step, index) => {
        const event = events[index];
        return (
          <li class={index < current ? "passed" : undefined}>
            <button
              aria-current={index === current && "step"}
              onClick={() => (event ? player.seek(event.t_us, event.seq) : player.step([filterOf(step)]))}
            >
              <span>{step.name}</span> <small>{event && duration(event.t_us - SENT_US)}</small>
            </button>
          </li>
        );
      })}
    </ol>
  );
}

function BackAndNext({ view, player }: Props) {
  const index = currentStep(view);
  const back = () => index > 0 && player.back();
  const next = () => isOver(view) || player.step();
  useKeys({ ArrowLeft: back, ArrowRight: next });
  return (
    <span class="turn push">
      <span data-testid="step-counter">
        Step {index + 1} / {STEPS.length}
      </span>
      <button class="button" aria-disabled={index === 0} aria-keyshortcuts="ArrowLeft" onClick={back}>
        Back
      </button>
      <button class="button" aria-disabled={isOver(view)} aria-keyshortcuts="ArrowRight" onClick={next}>
        Next
      </button>
    </span>
  );
}

function AboutStep({ view, player }: Props) {
  const index = currentStep(view);
  const { title, setting, metric, failure, demo } = STEPS[index] ?? STEPS[0];
  const { client, lines } = CODE[language.value];
  return (
    <Section title={`${index + 1}. ${title}`}>
      <div class="languages" role="group" aria-label="Language">
        {(Object.keys(CODE) as Language[]).map((name) => (
          <button aria-pressed={name === language.value} onClick={() => (language.value = name)}>
            {name}
          </button>
        ))}
        <span class="push">{client}</span>
      </div>
      <pre class="lines">
        <code>{lines[index]}</code>
      </pre>
      <dl class="about">
        <dt>Configuration</dt>
        <dd>
          <code>{setting[0]}</code> {setting[1]}
        </dd>
        <dt>Metric</dt>
        <dd>
          <code>{metric[0]}</code> {metric[1]}
        </dd>
        <dt>What can fail here</dt>
        <dd>{failure}</dd>
      </dl>
      <div class="row">
        {demo && "href" in demo && (
          <a class="button" href={demo.href}>
            {demo.label}
          </a>
        )}
        {demo && "cmd" in demo && <Buttons actions={[{ label: demo.label, run: () => player.command(demo.cmd) }]} />}
        {Boolean(player.setup?.run.commands?.length) && (
          <Buttons
            actions={[{ label: "Start over", run: () => firstError(player.open({ v: 1, spec: SPEC }), begin(player)) }]}
          />
        )}
      </div>
    </Section>
  );
}
