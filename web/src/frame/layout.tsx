import type { Signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import type { Id } from "../contract";
import { SelectionContext, clearSelection } from "../marks/drawing";
import { FillHeight } from "../marks/height";
import { Bar } from "../shell/bar";
import { useTitle } from "../shell/route";
import { NarrationHeading } from "../shell/narration";
import type { Claims } from "../simulation/claim";
import type { NarrationText } from "../text/format";
import { useKeys } from "../controls/keys";

interface LayoutProps {
  title: string;
  text: NarrationText;
  claims?: Claims;
  selected: Signal<Id | null>;
  isBusy?: boolean;
  /** Whether the scenario has finished its last step. */
  hasEnded?: boolean;
  /** Whether the run is playing, but its clock stands still. The highlight then pulses. */
  isAtStandstill?: boolean;
  /** Page-specific controls in the navigation bar. */
  tools?: ComponentChildren;
  /** The console's navigation, on the live page. */
  sidebar?: ComponentChildren;
  /** A `<p class="notice">` shown below the narration. */
  notice?: ComponentChildren;
  stage: ComponentChildren;
  /** What the consumers have computed, shown with the drawing. */
  results?: ComponentChildren;
  settings?: ComponentChildren;
  time?: ComponentChildren;
  panel: ComponentChildren;
}

/**
 * The page layout: navigation bar, narration, stage (the drawing area), settings, timeline and panel. It does not
 * depend on a player, so the live page uses it too.
 */
export function Layout(props: LayoutProps) {
  const { title, text, selected, isBusy = false, hasEnded, tools, notice, stage, settings, time, panel } = props;
  const stageRef = useRef<HTMLDivElement>(null);
  const skip = () => (stageRef.current?.querySelector<SVGElement>('[tabindex="0"]') ?? stageRef.current)?.focus();
  useTitle(title);
  useKeys({ Escape: () => clearSelection(selected) });
  return (
    <SelectionContext.Provider value={selected}>
      <div class="app">
        <button class="skip button" onClick={skip}>
          Skip to the drawing
        </button>
        <Bar>{tools}</Bar>
        {props.sidebar}
        <main
          class="scene"
          aria-busy={isBusy}
          data-claims={props.claims?.join(";")}
          data-ended={hasEnded ? "" : undefined}
        >
          <NarrationHeading text={text} />
          {notice}
          <div class={props.isAtStandstill ? "stage at-standstill" : "stage"} ref={stageRef} tabindex={-1}>
            <FillHeight footer={props.results}>{stage}</FillHeight>
          </div>
          {settings && <div class="rule">{settings}</div>}
          {time && (
            <section class="transport" aria-label="Time">
              {time}
            </section>
          )}
        </main>
        <aside class="panel" aria-label="Details">
          {panel}
        </aside>
      </div>
    </SelectionContext.Provider>
  );
}
