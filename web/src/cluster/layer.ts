import type { Event, Id, State } from "../contract";
import type { Journey } from "./journey";
import type { Plan } from "./plan";

/** What each layer of the cluster's picture is drawn from. */
export interface Layer {
  plan: Plan;
  state: State;
  t_us: number;
  /** The thing in ink. */
  ink: Id | null;
  /** The record in ink. */
  journey: Journey | null;
  /** Its event that has just happened, and may still be in flight. */
  fresh?: Event;
}

export const inked = (look: string, isInk: boolean) => (isInk ? `${look} now` : look);
