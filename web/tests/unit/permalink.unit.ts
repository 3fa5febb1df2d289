import { deflateSync } from "node:zlib";
import { expect, test } from "@playwright/test";
import { readLink, readRunFile } from "../../src/simulation/permalink";

const read = (suffix: string) => readLink(new URL(suffix, "http://localhost/"));
const fragment = (run: object) => `#run=${deflateSync(JSON.stringify(run)).toString("base64url")}`;

test("a link yields only the fields that it has", async () => {
  const spec = { v: 1, name: "Zürich" };
  const { run } = await read(`?seed=0&t=1.001${fragment({ v: 1, spec })}`);
  expect(run).toStrictEqual({ seed: 0, t_us: 1_001_000, spec });
});

test("an invalid number is rejected by name", async () => {
  for (const seed of ["", "-1", "many", "1e20"]) {
    await expect(read(`?seed=${seed}`)).rejects.toThrow("“seed” must be a non-negative number");
  }
});

test("a truncated link is rejected", async () => {
  await expect(read(fragment({ v: 1 }).slice(0, -8))).rejects.toThrow("truncated or corrupt");
});

test("the size limit applies to files, and to links after decompression", async () => {
  const run = { v: 1, padding: "x".repeat(256 * 1024) };
  await expect(read(fragment(run))).rejects.toThrow("larger than the limit");
  await expect(readRunFile(new Blob([JSON.stringify(run)]))).rejects.toThrow("larger than the limit");
});

test("a file must be a run of version 1", async () => {
  for (const text of ["null", "[]", '{"v":2}']) {
    await expect(readRunFile(new Blob([text]))).rejects.toThrow("not a run file");
  }
});
