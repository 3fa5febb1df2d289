import { OttlaError } from "./error";
import { type HttpRequest, type HttpResponse, send } from "./http";

// How long a call may take beyond its own wait. Longer than the limits of the server, whose errors say more.
const TIMEOUT_MS = 120_000;

/** An effect, and the requests that it applies to. These are the fault API's fields, in camel case. */
export type RuleOptions = (
  | { effect: "error"; api: string; error: string }
  | { effect: "error"; registryPath: string; status: number }
  | { effect: "delay" | "throttle"; ms: number }
  | { effect: "disconnect" | "hold" }
) & {
  /** Whether the rule fires before (the default) or after the broker has applied the request. */
  when?: "before" | "after";
  /** An API's name in the protocol, such as `Produce`. */
  api?: string;
  topic?: string;
  partition?: number;
  group?: string;
  transactionalId?: string;
  clientId?: string;
  node?: number;
  /** Selects the schema registry's requests whose path starts with this, instead of Kafka requests. */
  registryPath?: string;
  /** Lets this many matching requests pass first. */
  skip?: number;
  /** Fires at most this many times. */
  times?: number;
  probability?: number;
  seed?: number;
};

/** A rule in the cluster. Its methods fail once it is removed. */
export class Rule {
  readonly #url: string;

  /** @internal */
  constructor(url: string) {
    this.#url = url;
  }

  /** Returns how often the rule has fired. */
  async hits(): Promise<number> {
    return (await request<{ hits: number }>("GET", this.#url)).hits;
  }

  /** Returns how many requests the rule has selected. */
  async matches(): Promise<number> {
    return (await request<{ matches: number }>("GET", this.#url)).matches;
  }

  /** Waits until the rule has fired this often. Rejects after the timeout. */
  async waitForHits(hits: number, { timeoutMs = 10_000 } = {}): Promise<void> {
    await request("GET", `${this.#url}?hits=${hits}&timeout_ms=${timeoutMs}`, undefined, timeoutMs);
  }

  /** Removes the rule. Its delayed and held requests continue. */
  async remove(): Promise<void> {
    await request("DELETE", this.#url);
  }
}

/** Calls the fault API, which may wait for `waitMs` before it responds. */
export async function request<T>(method: HttpRequest["method"], url: string, fields?: object, waitMs = 0): Promise<T> {
  const body = fields && JSON.stringify(withSnakeCaseKeys(fields));
  let response: HttpResponse;
  try {
    response = await send({ method, url, body, timeoutMs: TIMEOUT_MS + waitMs });
  } catch (cause) {
    throw new OttlaError(`cannot reach the fault API at ${url}: ${(cause as Error).message}`, { cause });
  }
  const unexpected = `${url} did not respond like a fault API: ${response.body.slice(0, 200)}`;
  let result: T & { error?: string };
  try {
    result = JSON.parse(response.body);
  } catch (cause) {
    throw new OttlaError(`${unexpected} (HTTP ${response.status})`, { cause });
  }
  if (response.status >= 300) throw new OttlaError(`${result.error ?? unexpected} (HTTP ${response.status})`);
  return result;
}

function withSnakeCaseKeys(fields: object): object {
  const snakeCase = (key: string) => key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [snakeCase(key), value]));
}
