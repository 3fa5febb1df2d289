// The Web Worker that runs all of a page's simulations. It receives one message port per simulation.

import { XzReadableStream } from "xz-decompress";
import { instantiate, type Handle } from "./wasm";

export type WorkerMessage = { reply: string } | { failure: string };

const engine = load();
// Suppress the unhandled rejection. Each simulation reports the failure on its first request.
engine.catch(() => {});

/**
 * Fetches, decompresses and compiles the engine. It is shipped compressed because many hosts do not compress
 * WebAssembly.
 */
async function load() {
  const response = await fetch(new URL(import.meta.env.ENGINE_FILE, location.href));
  if (!response.ok || !response.body) throw new Error(`${response.url} returned HTTP status ${response.status}.`);
  const unpacked = new XzReadableStream(response.body);
  return WebAssembly.compileStreaming(new Response(unpacked, { headers: { "Content-Type": "application/wasm" } }));
}

function serve(port: MessagePort) {
  let sim: Promise<Handle> | undefined;
  const send = (message: WorkerMessage) => port.postMessage(message);
  // A `null` message closes the simulation.
  port.onmessage = async ({ data: request }: MessageEvent<string | null>) => {
    try {
      if (request !== null) return send({ reply: (await (sim ??= engine.then(instantiate)))(request) });
    } catch (error) {
      send({ failure: `The simulation failed: ${(error as Error).message}` });
    }
    port.onmessage = null;
    port.close();
  };
}

onmessage = ({ data: port }: MessageEvent<MessagePort>) => serve(port);
