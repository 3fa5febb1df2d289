import { once } from "node:events";
import { join } from "node:path";
import { Worker } from "node:worker_threads";

export interface HttpRequest {
  method: "GET" | "POST" | "DELETE";
  url: string;
  body?: string;
  timeoutMs: number;
}

export interface HttpResponse {
  status: number;
  body: string;
}

// Starting a thread takes much longer than a request, so threads are reused.
const idleWorkers: Worker[] = [];

/**
 * Sends a request that an application's proxy settings, HTTP mocks and fake timers do not affect.
 *
 * Mocks patch `fetch`, `node:http` and even `node:net`. A worker thread has its own instances of all three.
 */
export async function send(request: HttpRequest): Promise<HttpResponse> {
  // Inherited options and variables could preload the mocks, or name a proxy.
  const worker = idleWorkers.pop() ?? new Worker(join(__dirname, "http-worker.js"), { execArgv: [], env: {} });
  worker.ref();
  worker.postMessage(request);
  const [response] = await once(worker, "message");
  worker.unref();
  idleWorkers.push(worker);
  return response as HttpResponse;
}

/** Ends the idle threads, which would accumulate under a test runner that loads this module for each file. */
export async function stopIdleWorkers(): Promise<void> {
  for (const worker of idleWorkers.splice(0)) {
    await worker.terminate();
  }
}
