import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, fstatSync, openSync, readSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { findBinary } from "./binary";
import { OttlaError } from "./error";

const STOP_TIMEOUT_MS = 30_000;
// Other variables belong to the application. The nodes would read its KAFKA_* variables as broker properties.
const INHERITED_VARIABLES = ["PATH", "TMPDIR", "LD_LIBRARY_PATH", "RUST_BACKTRACE"];

/** A process of `ottla start --test`. */
export class OttlaProcess {
  readonly #child: ChildProcess;
  readonly #log: number;
  #stopped?: Promise<void>;
  #finalLog?: string;

  constructor(args: string[], env: Record<string, string>) {
    const binary = findBinary();
    const inherited = Object.fromEntries(INHERITED_VARIABLES.map((name) => [name, process.env[name]]));
    // A pipe would block the nodes once it is full, which it can be while a test blocks the event loop.
    const path = join(tmpdir(), `ottla-${randomUUID()}.log`);
    this.#log = openSync(path, "wx+", 0o600);
    unlinkSync(path);
    this.#child = spawn(binary, ["start", "--test", ...args], {
      env: { ...inherited, ...env },
      stdio: ["ignore", "pipe", this.#log],
    });
  }

  /** Returns the line that the process prints when it is ready. */
  ready(): Promise<string> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const onClose = (status: number | null, signal: string | null) =>
        reject(new OttlaError(`ottla exited with status ${status ?? signal} before it was ready:\n${this.log()}`));
      child.once("close", onClose).once("error", (cause) => {
        child.off("close", onClose);
        reject(new OttlaError(`cannot run ${child.spawnfile}: ${cause.message}`, { cause }));
      });
      createInterface(child.stdout!).once("line", (line) => {
        child.off("close", onClose);
        // A cluster that is never stopped must not keep Node.js running. It exits when its parent does.
        child.stdout!.destroy();
        child.unref();
        if (line.startsWith("{")) {
          resolve(line);
        } else {
          reject(new OttlaError(`ottla printed \`${line}\` instead of its addresses; check OTTLA_BINARY`));
        }
      });
    });
  }

  log(): string {
    if (this.#finalLog !== undefined) return this.#finalLog;
    const buffer = Buffer.alloc(fstatSync(this.#log).size);
    return buffer.toString("utf8", 0, readSync(this.#log, buffer, { position: 0 }));
  }

  stop(): Promise<void> {
    return (this.#stopped ??= this.#terminate());
  }

  async #terminate(): Promise<void> {
    if (this.#child.kill()) {
      const timer = setTimeout(() => this.#child.kill("SIGKILL"), STOP_TIMEOUT_MS);
      this.#child.ref();
      await once(this.#child, "exit");
      clearTimeout(timer);
    }
    this.#finalLog = this.log();
    closeSync(this.#log);
  }
}
