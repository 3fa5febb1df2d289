import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    globalSetup: "test/global-setup.ts",
    // Rules and resets affect the whole cluster, so files that share one must run in sequence.
    fileParallelism: false,
    // The service and its Kafka clients stay open from one file to the next.
    isolate: false,
    sequence: { shuffle: true },
    // Longer than Ottla's waits, whose errors say what is missing.
    testTimeout: 60_000,
  },
});
