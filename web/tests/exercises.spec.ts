// Runs the commands that the guide's chapters end with.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { EXERCISES, type Task } from "../src/pages/learn/exercises";
import { OTTLA, startNode, type Node } from "./harness/node";
import { expect, test } from "./harness/test";

test("every exercise prints what the guide says", async () => {
  const dir = test.info().outputPath("bin");
  mkdirSync(dir);
  symlinkSync(resolve(OTTLA), join(dir, "ottla"));
  const shortWaits = ["--set", "log.cleaner.backoff.ms=100", "--set", "group.initial.rebalance.delay.ms=0"];
  const run = async (brokers: number) => {
    const node = await startNode("--nodes", `${brokers}`, ...shortWaits);
    try {
      for (const [slug, exercise] of Object.entries(EXERCISES)) {
        if ((exercise.brokers ?? 1) !== brokers) continue;
        for (const task of exercise.tasks) await test.step(`${slug}: ${task.text}`, () => perform(task, node, dir));
      }
    } finally {
      await node.stop();
    }
  };
  await Promise.all([...new Set(Object.values(EXERCISES).map(({ brokers = 1 }) => brokers))].map(run));
});

test("an exercise uses the node that serves the page, if it has enough brokers", async ({ page, node }) => {
  const setup = page.locator(".try-it li").first();
  await page.goto("learn/topics");
  await expect(setup).toContainText(new RegExp(`OTTLA_BOOTSTRAP=\\S+:${node.bootstrap.split(":")[1]}`));
  const response = page.waitForResponse("**/api/v1/state");
  await page.goto("learn/replication");
  await (await response).finished();
  await expect(setup).toContainText("ottla start --ephemeral --nodes 3");
});

async function perform({ run, isForNode, output, isEventual, exitCode = 0 }: Task, node: Node, dir: string) {
  if (isForNode) return node.writeLine(run);
  const check = async () => {
    const env = { ...node.env, PATH: dir + delimiter + process.env.PATH };
    const shell = spawn("sh", ["-ec", run], { cwd: dir, env, stdio: ["ignore", "pipe", "pipe"] });
    const [stdout, stderr, [code]] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, "exit")]);
    expect(code, stderr).toBe(exitCode);
    if (typeof output === "string") expect(stdout).toBe(`${output}\n`);
    else if (output) expect(stdout.replace(/\n$/, "")).toMatch(output);
  };
  await (isEventual ? expect(check).toPass({ timeout: 30_000 }) : check());
}
