import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "./ports";

export const OTTLA = process.env.OTTLA_BINARY ?? "../target/debug/ottla";

export interface Node {
  /** The page's URL, with a trailing slash. */
  url: string;
  /** Writes a line to the process's standard input. */
  writeLine(line: string): void;
  signal(name: NodeJS.Signals): void;
  stop(): Promise<void>;
}

/** Runs `ottla start` with free ports and a temporary data directory. */
export async function startNode(...args: string[]): Promise<Node> {
  const data = mkdtempSync(join(tmpdir(), "ottla-web-"));
  const port = await freePorts();
  const ports = ["--port", `${port}`, "--http-port", `${port + 3}`, "--registry-port", `${port + 6}`];
  const child = spawn(OTTLA, ["start", "--data", data, ...ports, ...args]);
  const exited = once(child, "exit").finally(() => rmSync(data, { recursive: true, force: true }));
  const origin = await new Promise<string>((resolve, reject) => {
    let output = "";
    const read = (chunk: Buffer) => {
      output += chunk;
      const address = /http:\/\/[\w.]+:\d+(?=\D)/.exec(output);
      if (address) resolve(address[0]);
    };
    child.stdout.on("data", read);
    child.stderr.on("data", read);
    exited.then(() => reject(new Error(`ottla ended before it printed its address:\n${output}`)), reject);
  });
  return {
    url: `${origin}/`,
    writeLine: (line) => void child.stdin.write(`${line}\n`),
    signal: (name) => void child.kill(name),
    async stop() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}
