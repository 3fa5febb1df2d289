// The JSON protocol between the page and a simulation, which `docs/internals/explorer-contract.md` describes. `npm run
// types` generates `schema.ts` from the Rust types in `crates/apps/explorer`. The types below only name parts of it.

import type { Event, Replies, Request, Topic } from "./schema";

export type * from "./schema";

/** A record number. The records of a run are numbered from 1 in the order in which they are sent. */
export type Rec = Event["recs"][number];
/** Configuration properties, keyed by their Kafka names. */
export type Config = Topic["config"];

export type EventOf<K extends Event["kind"]> = Extract<Event, { kind: K }>;
/** The fields of each kind of event. */
export type Details = { [K in Event["kind"]]: EventOf<K>["d"] };

/** The fields of each request, and of its successful reply. */
export type Operations = { [Op in Request["op"]]: [Omit<Extract<Request, { op: Op }>, "op">, Replies[Op]] };
export type Scenario = Replies["catalogue"]["scenarios"][number];
