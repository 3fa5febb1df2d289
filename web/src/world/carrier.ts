import type { Operations, Refusal } from "../contract";

/** Takes the contract's text messages to one world, and brings its replies. */
export interface Carrier {
  /** May be called at once: a carrier keeps messages until it is ready. */
  send(text: string): void;
  close(): void;
}

export type OpenCarrier = (on: { message(text: string): void; closed(why: Gone): void }) => Carrier;

/** The world has said no, and goes on. */
export class Refused extends Error {}

/** The world is no more. One that was put away can be had again by replay. */
export class Gone extends Error {
  constructor(
    message: string,
    readonly wasPutAway = false,
  ) {
    super(message);
  }
}

export type Ask = <Op extends keyof Operations>(op: Op, request: Operations[Op][0]) => Promise<Operations[Op][1]>;

/** Requests and replies over a carrier. Replies come in the order of their requests. */
export class Connection {
  private readonly carrier: Carrier;
  private readonly waiting: { resolve(reply: unknown): void; reject(error: Error): void }[] = [];
  private lastId = 0;
  private gone: Gone | null = null;

  constructor(open: OpenCarrier) {
    this.carrier = open({ message: (text) => this.receive(text), closed: (why) => this.end(why) });
  }

  /** Fails with `Refused` or `Gone`. */
  readonly ask: Ask = (op, request) =>
    new Promise((resolve, reject) => {
      if (this.gone) return reject(this.gone);
      this.waiting.push({ resolve, reject });
      this.carrier.send(JSON.stringify({ id: ++this.lastId, op, ...request }));
    });

  close() {
    this.end(new Gone("The run was closed."));
    this.carrier.close();
  }

  private receive(text: string) {
    const reply = JSON.parse(text) as { ok: true } | { ok: false; err: Refusal };
    const request = this.waiting.shift();
    if (reply.ok) request?.resolve(reply);
    else request?.reject(new Refused(reply.err.msg));
  }

  private end(why: Gone) {
    this.gone ??= why;
    for (const request of this.waiting.splice(0)) request.reject(why);
  }
}
