import type { ComponentChildren } from "preact";
import type { Event, State } from "../contract";
import { Drawing, Sized } from "../marks/drawing";
import { Flights } from "../marks/flights";
import { Messages, visibleMessages } from "../marks/messages";
import { isSlowMotion, type Passed } from "../simulation/view";
import { ConnectionLines } from "./connections";
import { Groups } from "./groups";
import { Headings } from "./headings";
import { Producers } from "./producers";
import { SchemaRegistry } from "./registry";
import { Footer, layoutFooter } from "./footer";
import { routeIn } from "./message-routes";
import { fetchOf, flightOf, TrackedRecordOverlay } from "./tracked-record";
import { journeyOf } from "./journey";
import { Brokers, Replicas } from "./matrix";
import { layoutCluster, type ClusterLayout, type HiddenPart } from "./layout";

export interface ClusterStageProps {
  state: State;
  t_us: number;
  /** The subject of the narration: an entity id, or a record such as `rec:17`. Defaults to the record of `tracked`. */
  highlight?: string | null;
  /** The tracked record's events so far. */
  tracked?: Event[];
  /** The events since the previous frame, which drive the animations. */
  passed?: Passed;
  hide?: HiddenPart[];
  /** Replaces the lines between clients and brokers. The live cluster has measured rates instead of events. */
  traffic?(layout: ClusterLayout): ComponentChildren;
}

/** Draws a whole cluster, simulated or live. */
export function ClusterStage({ state, t_us, highlight, tracked = [], passed, hide = [], traffic }: ClusterStageProps) {
  const rec =
    highlight === undefined
      ? tracked[0]?.recs[0]
      : highlight?.startsWith("rec:")
        ? Number(highlight.slice(4))
        : undefined;
  const latestEvent =
    passed && !passed.isJump && !isSlowMotion(passed)
      ? passed.events.findLast(({ recs }) => rec !== undefined && recs.includes(rec))
      : undefined;
  const isInFlight =
    (passed && isSlowMotion(passed)) || visibleMessages(passed).some(({ recs }) => recs.some((it) => it === rec));
  return (
    <Sized>
      {(width, height) => {
        const layout = layoutCluster(state, width, height, hide);
        const layer = {
          layout,
          state,
          t_us,
          latestEvent,
          isInFlight,
          highlight: highlight ?? null,
          journey: rec === undefined ? null : journeyOf(rec, tracked),
          tracked: tracked.filter(({ recs }) => rec !== undefined && recs.includes(rec)),
        };
        const footer = layoutFooter(layer, hide.includes("controlRoles"));
        return (
          <Drawing width={layout.width} height={footer.bottom} label="The cluster">
            <g class={passed && !passed.isJump ? "moving" : ""}>
              {traffic ? traffic(layout) : !layout.isStacked && <ConnectionLines {...layer} />}
              <Producers {...layer} />
              <Headings {...layer} />
              <Brokers {...layer} />
              <Replicas {...layer} />
              <Groups {...layer} />
              <Footer {...layer} footer={footer} />
              {footer.registry && <SchemaRegistry {...layer} at={footer.registry} />}
              <TrackedRecordOverlay {...layer} footer={footer} />
            </g>
            {passed && <Flights view={passed} route={(event) => flightOf(event, layer, footer)} />}
            {passed && <Flights view={passed} route={(event) => fetchOf(event, layer)} />}
            {passed && <Messages view={passed} rec={rec} route={routeIn(layer, footer)} />}
          </Drawing>
        );
      }}
    </Sized>
  );
}
