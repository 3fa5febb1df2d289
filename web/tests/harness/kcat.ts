import { spawn, type ChildProcess } from "node:child_process";

const WRITE_INTERVAL_MS = 100;

/** Runs librdkafka clients, each in a `kcat` process. */
export class Kcat {
  private readonly processes = new Map<string, ChildProcess>();

  constructor(private readonly bootstrap: string) {}

  /** Starts a client. `args` are separated by spaces. */
  start(clientId: string, args: string) {
    const common = ["-b", this.bootstrap, "-E", "-X", `client.id=${clientId}`];
    const child = spawn("kcat", [...common, ...args.split(" ")], { stdio: ["pipe", "ignore", "ignore"] });
    this.processes.set(clientId, child);
    return child;
  }

  /** Starts a producer that sends ten records per second. */
  produce(clientId: string, args: string, value_bytes: number) {
    const { stdin } = this.start(clientId, `-P ${args}`);
    const timer = setInterval(() => stdin.write(`${"x".repeat(value_bytes)}\n`), WRITE_INTERVAL_MS);
    for (const end of ["close", "error"]) stdin.on(end, () => clearInterval(timer));
  }

  /** Kills some clients, by default all. */
  stop(clientIds = [...this.processes.keys()]) {
    for (const id of clientIds) this.processes.get(id)?.kill("SIGKILL");
  }
}
