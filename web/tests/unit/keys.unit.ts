import { expect, test } from "@playwright/test";
import { ordersSpec, sendKey } from "../../src/guide/script";
import { keyLetter, keySymbols } from "../../src/marks/key";

const generated = Array.from({ length: 50 }, (_, index) => `user-${index + 1}`);
const typed = ["Alexandra", "Alexander", "Al", "A", "A2", "aaa", "aaaa", "user-51", "user-01", "😀😀😀", "😀😀", "ß"];
const symbolsOf = (keys: string[]) =>
  keySymbols(
    ordersSpec({ keys: { dist: "uniform", prefix: "user-", n: generated.length } }),
    keys.map((key) => ({ at_us: 0, cmd: sendKey(key) })),
  );

test("no two keys of a run share a symbol", () => {
  const keys = [...typed, ...generated];
  const symbols = symbolsOf(keys);
  expect(new Set(keys.map((key) => symbols.get(key) ?? keyLetter(key))).size).toBe(keys.length);
});

test("a key keeps its symbol when more keys are sent", () => {
  expect([...symbolsOf(typed)].slice(0, 2)).toEqual([...symbolsOf(typed.slice(0, 2))]);
});
