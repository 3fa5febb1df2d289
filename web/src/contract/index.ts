// What the page and a world say to each other, version 1. `docs/explorer-contract.md` explains it; `crates/explorer` is the other side.
//
// Times are microseconds since the run began. End offsets are exclusive. `null` means none or unknown; 0 never does.

export type * from "./events";
export type * from "./names";
export type * from "./requests";
export type * from "./spec";
export type * from "./state";
