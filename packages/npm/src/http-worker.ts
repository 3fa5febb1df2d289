// A worker thread that sends one request at a time. An error ends the thread, and Node.js reports it to the owner.

import { request } from "node:http";
import { text } from "node:stream/consumers";
import { parentPort } from "node:worker_threads";

import type { HttpRequest, HttpResponse } from "./http";

parentPort!.on("message", ({ method, url, body, timeoutMs }: HttpRequest) => {
  const options = { method, agent: false, timeout: timeoutMs, headers: { "Content-Type": "application/json" } };
  const outgoing = request(url, options, async (incoming) => {
    const response: HttpResponse = { status: incoming.statusCode!, body: await text(incoming) };
    parentPort!.postMessage(response);
  });
  outgoing.on("timeout", () => outgoing.destroy(new Error(`no response within ${timeoutMs} ms`)));
  outgoing.end(body);
});
