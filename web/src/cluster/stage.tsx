import type { Event, State } from "../contract";
import { Drawing, Sized } from "../marks/drawing";
import { Flights } from "../marks/flights";
import type { View } from "../world/view";
import { Groups, Producers, Threads } from "./clients";
import { Foot, planFoot } from "./foot";
import { fetchOf, flightOf, RecordInk } from "./ink";
import { journeyOf } from "./journey";
import { Brokers, Headings, Replicas } from "./matrix";
import { plan as makePlan, type Omission } from "./plan";

export interface ClusterStageProps {
  state: State;
  t_us: number;
  /** The subject of the story: an id, or `rec:17`. If it is not given, the record of `told`. */
  ink?: string | null;
  /** The events of the record in ink, so far. */
  told?: Event[];
  /** The events that have just happened: their records fly. */
  passed?: Pick<View, "events" | "isJump">;
  hide?: Omission[];
  /** Rows are lower, to leave room for something else. By default they are in a low window. */
  isLow?: boolean;
  /** Rows are as low and as close as they can be, so that two stages fit. */
  isTight?: boolean;
}

/** A whole cluster, simulated or live. */
export function ClusterStage({
  state,
  t_us,
  ink,
  told = [],
  passed,
  hide = [],
  isLow = innerHeight < 830,
  isTight = false,
}: ClusterStageProps) {
  const rec = ink === undefined ? told[0]?.recs[0] : ink?.startsWith("rec:") ? Number(ink.slice(4)) : undefined;
  const fresh = passed && !passed.isJump ? passed.events.findLast(({ recs }) => rec !== undefined && recs.includes(rec)) : undefined;
  return (
    <Sized>
      {(room) => {
        const plan = makePlan(state, room, hide, { isLow, isTight });
        const layer = { plan, state, t_us, fresh, ink: ink ?? null, journey: rec === undefined ? null : journeyOf(rec, told) };
        const foot = planFoot(plan, state, hide, room);
        return (
          <Drawing width={plan.width} height={foot.bottom} label="The cluster">
            <g class={passed && !passed.isJump ? "moving" : ""}>
              {!plan.isStacked && <Threads {...layer} />}
              <Producers {...layer} />
              <Headings {...layer} />
              <Brokers {...layer} />
              <Replicas {...layer} />
              <Groups {...layer} />
              <Foot {...layer} foot={foot} />
              <RecordInk {...layer} />
            </g>
            {passed && <Flights view={passed} route={(event) => flightOf(event, layer)} />}
            {passed && <Flights view={passed} route={(event) => fetchOf(event, layer)} />}
          </Drawing>
        );
      }}
    </Sized>
  );
}
