import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { defineConfig } from "@playwright/test";

const onPath = (process.env.PATH ?? "")
  .split(delimiter)
  .map((dir) => join(dir, "chromium"))
  .find(existsSync);

export default defineConfig({
  testDir: "tests",
  // These timeouts only stop a hanging test. They are generous so that tests also pass on a loaded machine.
  timeout: 180_000,
  expect: { timeout: 30_000 },
  workers: 1,
  fullyParallel: true,
  forbidOnly: Boolean(process.env.CI),
  reporter: "list",
  use: {
    viewport: { width: 1440, height: 900 },
    actionTimeout: 30_000,
    screenshot: "only-on-failure",
    launchOptions: { executablePath: process.env.CHROMIUM ?? onPath },
  },
  projects: [
    { name: "unit", testMatch: "*.unit.ts" },
    { name: "checks", testMatch: "*.spec.ts" },
    // The part of `checks` that `cargo xtask check` runs: the console, the live view, a simulation, and some figures.
    {
      name: "smoke",
      testMatch: /(console\/(navigation|problems|security|topics)|tests\/(claims|produce))\.spec\.ts$/,
      grepInvert: /@soak/,
    },
    { name: "speed", testMatch: "*.speed.ts" },
    { name: "scale", testMatch: "*.scale.ts" },
    { name: "kafka", testMatch: "*.kafka.ts" },
    { name: "screenshots", testMatch: "*.screenshots.ts" },
    { name: "site", testMatch: "*.site.ts" },
  ],
});
