// How a figure plays and narrates its simulation once the run has left the script.

import { INCIDENTS, leadingIncident } from "../cluster/incidents";
import { journeyOf } from "../cluster/journey";
import { narrateCluster } from "../cluster/narrator";
import { narrateProblem } from "../cluster/status-narration";
import { partTitle } from "../cluster/titles";
import type { Filter, Rec } from "../contract";
import { FLIGHT_MS } from "../marks/flights";
import { lastOf, ofKind, type PlaybackConfig, type View } from "../simulation/view";
import { duration, number } from "../text/format";
import { MESSAGES } from "./recording";

const MANUAL_SENDS: Filter[] = [{ kinds: ["producer.send"], d: { is_manual: true } }];

const lastManualSend = ({ pastEvents }: View) => ofKind(pastEvents, "producer.send").findLast(({ d }) => d.is_manual);

/** Plays in real time, and slows down for the events of these kinds that carry the reader's latest record. */
export const livePlayback = (kinds = MESSAGES): PlaybackConfig => ({
  historyQueries: [
    { list: [{ level: "info" }], limit: 200 },
    { list: INCIDENTS, limit: 48 },
    { list: [{ kinds: ["leader.elected"] }], limit: 12 },
    { list: MANUAL_SENDS, limit: 1 },
  ],
  follow: (view) => lastManualSend(view)?.recs[0] ?? null,
  narrationSteps: ({ rec }) => (rec === null ? [] : [{ kinds, rec }]),
  hold: () => FLIGHT_MS,
});

/** Describes the reader's latest record, unless something else has happened since. `from_seq` ends the script. */
export function narrateLive(view: View, from_seq: number): { caption: string; highlight: string | null } {
  const { pastEvents, state, t_us, rec } = view;
  const latest = [leadingIncident(pastEvents), lastOf(pastEvents, "command.given")].map((event) => event?.seq ?? 0);
  if (rec !== null && (lastManualSend(view)?.seq ?? 0) > Math.max(from_seq, ...latest))
    return { caption: summarize(rec, view), highlight: `rec:${rec}` };
  const { text, highlight } = narrateCluster({ ...view, tracked: [] }, "");
  const isIdle = !highlight && !narrateProblem(state, t_us) && state.producers.every(({ rate }) => rate === 0);
  const event = pastEvents.at(-1);
  return { caption: isIdle && event ? `${event.text}.` : text.join(" "), highlight };
}

/** Sums up a record's journey so far. The text only grows, because each stage is too brief for a caption of its own. */
function summarize(rec: Rec, { tracked, state, t_us }: View): string {
  const { name, sent, stored, acked, failed, reads } = journeyOf(rec, tracked);
  const [read] = reads;
  const record = sent?.d.key ? `“${name}”` : name;
  const offset = stored && number(stored.d.base + stored.recs.indexOf(rec));
  return [
    `You sent ${record}.`,
    stored && `Broker ${stored.d.broker} appended it to ${partTitle(state, stored.d.part)} at offset ${offset}.`,
    acked?.d.base_offset != null && `The ack arrived after ${duration(acked.t_us - (sent?.t_us ?? 0))}.`,
    failed && `The send failed with ${failed.d.code}.`,
    !acked && !failed && narrateProblem(state, t_us)?.text.join(" "),
    read && `${read.d.member} of ${read.d.group} fetched it.`,
  ]
    .filter(Boolean)
    .join(" ");
}
