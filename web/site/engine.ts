// The WebAssembly engine, as the site's build and its tests run it in Node.js.

import { readFileSync, readdirSync } from "node:fs";
import { basename } from "node:path";
import { Connection } from "../src/simulation/transport";
import { instantiate } from "../src/simulation/wasm";

/** Cargo's target directory, in which `cargo xtask site` builds the engine before it runs Vite. */
const TARGET_DIR = process.env.CARGO_TARGET_DIR ?? "../target";
export const ENGINE = `${TARGET_DIR}/wasm32-unknown-unknown/wasm/ottla_wasm.wasm`;
export const SITE = `${TARGET_DIR}/site`;

let compiled: WebAssembly.Module | undefined;

/** Connects to a new simulation that runs in this process. */
export function connectToEngine(): Connection {
  const handle = instantiate((compiled ??= new WebAssembly.Module(readFileSync(ENGINE))));
  return new Connection((on) => ({ send: (text) => on.message(handle(text)), close() {} }));
}

export const scenarios = () => readdirSync("../crates/apps/explorer/scenarios").map((file) => basename(file, ".json"));
