import type { Event, Id, State } from "../contract";
import type { Journey } from "./journey";
import type { ClusterLayout } from "./layout";

/** The props shared by all layers of the cluster drawing. */
export interface Layer {
  layout: ClusterLayout;
  state: State;
  t_us: number;
  /** The highlighted entity. */
  highlight: Id | null;
  /** The tracked record. */
  journey: Journey | null;
  /** The tracked record's events so far. */
  tracked: Event[];
  /** The tracked record's latest event, whose animation may still be running. */
  latestEvent?: Event;
  /** Whether the tracked record travels in a drawn message, so that it needs no other mark between its cells. */
  isInFlight?: boolean;
}

export const withHighlight = (appearance: string, isHighlighted: boolean) =>
  isHighlighted ? `${appearance} now` : appearance;
