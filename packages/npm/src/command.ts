#!/usr/bin/env node
// The `ottla` command. Node.js 20 cannot replace its own process, so the binary runs as a child.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";

import { findBinary } from "./binary";

async function main(): Promise<void> {
  const binary = findBinary();
  // The variable may name this command, which would then run itself forever.
  delete process.env.OTTLA_BINARY;
  const child = spawn(binary, process.argv.slice(2), { stdio: "inherit" });
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => child.kill(signal));
  }
  const [status, signal] = (await once(child, "exit")) as [number, null] | [null, NodeJS.Signals];
  process.exitCode = signal === null ? status : 128 + constants.signals[signal];
}

main().catch((error: Error) => {
  console.error(`ottla: ${error.message}`);
  process.exitCode = 1;
});
