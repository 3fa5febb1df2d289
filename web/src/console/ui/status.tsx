import type { ComponentChildren } from "preact";
import { Icon } from "./icon";

/** `busy` is a transition that needs no action, and `idle` is a deliberate stop. */
export type Tone = "ok" | "busy" | "idle" | "bad";

/** Shows a state as an icon and a word, so that color is never the only signal. */
export function Status({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return (
    <span class={`status ${tone}`}>
      <Icon name={tone} />
      {children}
    </span>
  );
}

/** A problem in the cluster, with a link to the explorer scenario that explains it. */
export function Problem({ scenario, children }: { scenario?: string | null; children: ComponentChildren }) {
  return (
    <div class="callout problem">
      <Icon name="bad" />
      <div>{children}</div>
      {scenario && <ScenarioLink scenario={scenario} />}
    </div>
  );
}

/** A link to an explorer scenario, by its slug in `shell/themes.ts`. */
export function ScenarioLink({ scenario, children }: { scenario: string; children?: ComponentChildren }) {
  return (
    <a class="link scenario-link" href={`explore/run/${scenario}`}>
      {children ?? "See it in the explorer"}
    </a>
  );
}

/** The message of a failed request or of invalid input. */
export function ErrorMessage({ children }: { children: ComponentChildren }) {
  return (
    <div class="callout problem" role="alert">
      <Icon name="bad" />
      <div>{children}</div>
    </div>
  );
}

/** A bar filled to `fraction` (0 to 1). `children` give the same value as text. */
export function Meter(props: { fraction: number; children: ComponentChildren }) {
  return (
    <span class="meter">
      <progress value={props.fraction || 0} aria-hidden="true" />
      {props.children}
    </span>
  );
}

/** A message from the server, whose commands are in backquotes. */
export function WithCommands({ text }: { text: string }) {
  return <>{text.split("`").map((part, index) => (index % 2 ? <code>{part}</code> : part))}</>;
}
