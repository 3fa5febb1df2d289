import { ConnectionClosedError, type OpenTransport } from "./transport";
import type { WorkerMessage } from "./worker-main";

let shared: Worker | undefined;

/**
 * Returns the worker shared by the page's simulations. The worker loads and compiles the engine as soon as it starts.
 */
export function startWorker(): Worker {
  shared ??= new Worker(new URL("./worker-main.ts", import.meta.url));
  shared.onerror = () => (shared = undefined);
  return shared;
}

/** Opens a simulation that runs in the browser. */
export const openWorker: OpenTransport = (on) => {
  const worker = startWorker();
  const fail = (why: string) => {
    // Make the next simulation start a new worker and reload the engine.
    shared = undefined;
    on.closed(new ConnectionClosedError(why));
  };
  const onError = () => fail("The simulation engine failed to load.");
  const { port1: ours, port2: theirs } = new MessageChannel();
  worker.addEventListener("error", onError);
  worker.postMessage(theirs, [theirs]);
  ours.onmessage = ({ data }: MessageEvent<WorkerMessage>) =>
    "reply" in data ? on.message(data.reply) : fail(data.failure);
  return {
    send: (text) => ours.postMessage(text),
    close() {
      worker.removeEventListener("error", onError);
      ours.postMessage(null);
      ours.close();
    },
  };
};
