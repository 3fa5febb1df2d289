// The two ways to go back in the live cluster's history: the timeline and the list of events.

import { sentence } from "../../console/api/client";
import type { Incident } from "../../console/api/schema";
import { describeGaps, Incidents } from "../../console/events/incidents";
import { momentOf, subjectOf, topicOf } from "../../console/events/model";
import { dateTime } from "../../console/format";
import { printable } from "../../console/printable";
import type { Id } from "../../contract";
import { linearScale } from "../../frame/time-scale";
import { Track } from "../../frame/track";
import { fit } from "../../marks/measure";
import { Section } from "../../panel/facts";
import type { History } from "./history";

const MAX_FLAGS = 150;
const FLAG_WIDTH = 200;

interface Props {
  history: History;
  /** Shows the cluster at a Unix time, or live if it is `null`, and draws the topic of `subject`. */
  goTo(at_ms: number | null, subject?: Id): void;
}

/** A slider from the first incident of the period to now. The arrow keys step from incident to incident. */
export function LiveTimeline({ history: { timeline, since_ms, past }, goTo }: Props) {
  const incidents = (timeline?.incidents ?? [])
    .map((it) => ({ ...it, moment_ms: momentOf(it) }))
    .sort((a, b) => a.moment_ms - b.moment_ms);
  // The cluster's clock may be ahead of the browser's.
  const end_ms = Math.max(Date.now(), ...incidents.map(({ ended_at_ms }) => ended_at_ms)) + 1;
  const at_ms = Math.min(past?.at_ms ?? end_ms, end_ms);
  const start_ms = Math.min(at_ms, end_ms - 1, Math.max(since_ms, incidents[0]?.started_at_ms ?? since_ms));
  const elapsed = (time_ms: number) => (time_ms - start_ms) * 1000;
  const open = (incident?: Incident) => (incident ? goTo(momentOf(incident), subjectOf(incident)) : goTo(null));
  const flags = incidents.map(({ moment_ms, level, text }, seq) => ({
    seq,
    t_us: elapsed(moment_ms),
    is_fault: level === "alarm",
    text,
  }));
  const drawn = flags.sort((a, b) => Number(a.is_fault) - Number(b.is_fault)).slice(-MAX_FLAGS);
  const scale = linearScale(elapsed(end_ms));
  const seek = (t_us: number, seq?: number) => {
    if (seq !== undefined) open(incidents[seq]);
    else goTo(t_us >= scale.timeAt(1) ? null : start_ms + t_us / 1000);
  };
  const step = (event: KeyboardEvent) => {
    if (event.key === "ArrowLeft") open(incidents.findLast(({ moment_ms }) => moment_ms < at_ms) ?? incidents[0]);
    else if (event.key === "ArrowRight") open(incidents.find(({ moment_ms }) => moment_ms > at_ms));
    else if (event.key === "Home") goTo(start_ms);
    else if (event.key === "End") goTo(null);
    else return;
    event.preventDefault();
  };
  return (
    <Track
      scale={scale}
      length_us={elapsed(end_ms)}
      position={{ t_us: elapsed(at_ms) }}
      positionText={past ? dateTime(at_ms) : "now"}
      flags={drawn.map((flag) => ({ ...flag, text: fit(printable(flag.text), FLAG_WIDTH) }))}
      end="now"
      onSeek={seek}
      onKeyDown={step}
    />
  );
}

export function LiveEvents({ history: { timeline, error, since_ms, past }, goTo }: Props) {
  const omissions = timeline ? [...timeline.warnings.map(sentence), ...describeGaps(timeline, since_ms)] : [];
  return (
    <Section title="Events">
      {error && <p>{error.message}</p>}
      {timeline?.incidents.length === 0 && <p>None since {dateTime(since_ms)}.</p>}
      <Incidents
        incidents={timeline?.incidents ?? []}
        current={past?.incident}
        onOpen={(incident) => goTo(momentOf(incident), subjectOf(incident))}
        onSelect={({ time_ms, on }) => goTo(time_ms, topicOf(on) && on)}
      />
      <p>
        {omissions.join(" ")}{" "}
        <a class="link" href="events">
          Search all events
        </a>
      </p>
    </Section>
  );
}
