// The JSON protocol between the page and a simulation, version 1. It is documented in `docs/explorer-contract.md` and
// implemented by `crates/apps/explorer`.
//
// Times are microseconds since the start of the run. End offsets are exclusive. A missing or unknown value is `null`,
// never 0, unless the field documents another value.

export type * from "./events";
export type * from "./names";
export type * from "./requests";
export type * from "./spec";
export type * from "./state";
