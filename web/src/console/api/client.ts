// Requests to the console's JSON API. `schema.ts` is generated from the API's OpenAPI description by `npm run types`.

import { fetchAsUser, noticeChallenge } from "../../shell/access";
import { capitalize, messageOf } from "../../text/format";
import type { paths } from "./schema";

/** A failed request. `status` is the HTTP status, or 0 if there was no response. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }

  /** Converts any thrown value to an `ApiError`. */
  static from(thrown: unknown): ApiError {
    return thrown instanceof ApiError ? thrown : new ApiError(0, sentence(messageOf(thrown)));
  }

  /** Whether the cluster lacks the feature, such as an authorizer or a schema registry. */
  get isUnsupported(): boolean {
    return this.status === 501;
  }

  /** Whether a change was not applied, because its preview no longer holds. */
  get isOutOfDate(): boolean {
    return this.status === 412;
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return this.status === 0 || this.status === 429 || (this.status >= 500 && !this.isUnsupported);
  }
}

/** A list response. `warnings` describes any missing data, such as that of a broker that is down. */
export interface List<Item> {
  items: Item[];
  warnings: string[];
}

/** The body of a POST request to `Path`, according to the OpenAPI description. */
export type Body<Path extends keyof paths> = paths[Path] extends {
  post: { requestBody: { content: { "application/json": infer Json } } };
}
  ? Json
  : never;

/** Sends a request to `api/v1/console/<path>`, and returns its JSON response. Throws an `ApiError` if it fails. */
export async function request<T>(...args: Parameters<typeof send>): Promise<T> {
  return (await send(...args)).json() as Promise<T>;
}

/** Like `request`, but leaves the body of a successful response unread, for streaming. */
export function send(method: "GET" | "POST", path: string, body?: unknown, signal?: AbortSignal) {
  // `X-Ottla-Console` protects against cross-site request forgery, because other origins cannot set custom headers.
  const headers = { "Content-Type": "application/json", "X-Ottla-Console": "1" };
  return successful(fetchAsUser(`api/v1/console/${path}`, { method, headers, signal, body: JSON.stringify(body) }));
}

/** Returns the response to a request, or throws an `ApiError` if it fails. */
export async function successful(pending: Promise<Response>) {
  const response = await pending.catch(() =>
    Promise.reject(new ApiError(0, "Connection lost. The server is not responding.")),
  );
  noticeChallenge(response);
  if (!response.ok) throw new ApiError(response.status, await errorMessage(response));
  return response;
}

/** Turns a message from the API into a sentence. A leading name, such as `retention.ms`, keeps its case. */
export function sentence(message: string): string {
  const text = /^[a-z]+ /.test(message) ? capitalize(message.trim()) : message.trim();
  return /[.?!]$/.test(text) ? text : `${text}.`;
}

async function errorMessage(response: Response): Promise<string> {
  const type = response.headers.get("Content-Type") ?? "";
  if (type.startsWith("text/plain")) return sentence(await response.text());
  if (type.startsWith("application/json")) {
    const { error } = (await response.json()) as { error?: { message?: string; hints?: string[] } };
    if (error?.message) return [error.message, ...(error.hints ?? [])].map(sentence).join(" ");
  }
  return `The server returned HTTP status ${response.status}.`;
}
