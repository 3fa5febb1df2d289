import { readFileSync } from "node:fs";
import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import tseslint from "typescript-eslint";

const exemptFiles = readFileSync(`${import.meta.dirname}/../.config/exempt-files.txt`, "utf8")
  .split("\n")
  .filter((path) => path.startsWith("web/"))
  .map((path) => path.slice("web/".length));

export default defineConfig(
  globalIgnores(["dist", "test-results", "src/console/api/schema.ts", "src/contract/schema.ts"]),
  js.configs.recommended,
  tseslint.configs.recommended,
  {
    files: ["**/*.{ts,tsx}"],
    ignores: exemptFiles,
    extends: [tseslint.configs.recommendedTypeCheckedOnly],
    languageOptions: { parserOptions: { projectService: true } },
  },
  {
    files: ["tests/**"],
    // Playwright requires a destructuring pattern as a fixture's first parameter, even if it is empty.
    rules: { "no-empty-pattern": ["error", { allowObjectPatternsAsParameters: true }] },
  },
);
