// Narrates the cluster when no scenario provides the text. In order of priority: an incident, the tracked record, the
// cluster's status.

import type { Event, Filter } from "../contract";
import { SECOND } from "../text/format";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../simulation/view";
import { INCIDENTS, leadingIncident, narrateIncident, type Narration } from "./incidents";
import { JOURNEY_KINDS, narrateRecord } from "./journey";
import { narrateOverview, narrateProblem } from "./status-narration";

/** In each interval of this length, the narration tracks the first record that `trackedProducer` sends. */
export const ROUND_US = 8 * SECOND;
/**
 * How long each kind of narration is shown, in simulated time. A fault's narration lasts longer than a session timeout.
 */
const DISPLAY_US = { record: 1.5 * SECOND, incident: 4 * SECOND, fault: 11 * SECOND };
const LISTED: Filter[] = [{ level: "notice" }, { kinds: [...JOURNEY_KINDS] }];
const NOTABLE_EVENTS: Filter[] = [...INCIDENTS, { kinds: ["producer.redirected"] }];
export const HOLD_MS = { record: 2800, incident: 3600 };

/** Tracks manually sent records and, periodically, a record from `trackedProducer`. */
export function clusterPlayback(trackedProducer?: string): PlaybackConfig {
  const manualSends: Filter[] = [{ kinds: ["producer.send"], d: { is_manual: true } }];
  const trackedSends: Filter[] = trackedProducer ? [{ kinds: ["producer.send"], d: { prod: trackedProducer } }] : [];
  return {
    historyQueries: [
      { list: NOTABLE_EVENTS, limit: 48 },
      { list: manualSends, limit: 1 },
      ...trackedSends.map((filter) => ({ list: [filter], limit: 64 })),
    ],
    follow: (view) => followed(view)?.recs[0] ?? null,
    narrationSteps: ({ rec }) => [
      ...NOTABLE_EVENTS,
      ...manualSends,
      ...trackedSends,
      ...(rec === null ? [] : [{ kinds: [...JOURNEY_KINDS], rec }]),
    ],
    hold(view) {
      const incident = currentIncident(view);
      if (incident) return incident.seq === view.seq ? HOLD_MS.incident : 0;
      return lastOf(view.tracked, ...JOURNEY_KINDS)?.seq === view.seq ? HOLD_MS.record : 0;
    },
    list: LISTED,
    manualSteps: trackedProducer ? undefined : () => LISTED,
    speed: (view) => (currentIncident(view) ? 2 : 1),
  };
}

function followed({ pastEvents, t_us }: View): Event | undefined {
  const sends = ofKind(pastEvents, "producer.send");
  return (
    sends.findLast((send) => send.d.is_manual && t_us - send.t_us < ROUND_US) ??
    sends.find((send) => send.t_us >= t_us - (t_us % ROUND_US))
  );
}

/** Returns the incident to narrate, unless it is old or no longer true, or the user has since sent a record. */
function currentIncident({ pastEvents, t_us, state }: View): Event | undefined {
  const incident = leadingIncident(pastEvents);
  if (!incident || t_us - incident.t_us >= DISPLAY_US[incident.kind === "fault.injected" ? "fault" : "incident"])
    return;
  const isSuperseded = ofKind(pastEvents, "producer.send").some(({ d, seq }) => d.is_manual && seq > incident.seq);
  return !isSuperseded && narrateIncident(incident, state) ? incident : undefined;
}

/** Narrates the cluster. `invitation` is used as the second sentence while the cluster is healthy. */
export function narrateCluster(view: View, invitation: string): Narration {
  const { state, t_us, tracked } = view;
  const incident = currentIncident(view);
  const last = lastOf(tracked, ...JOURNEY_KINDS);
  const text = last && t_us - last.t_us <= DISPLAY_US.record && narrateRecord(tracked, state);
  return (
    (incident && narrateIncident(incident, state)) ??
    (text ? { text, highlight: `rec:${view.rec}` } : null) ??
    narrateProblem(state, t_us) ?? { text: narrateOverview(state, invitation), highlight: null }
  );
}
