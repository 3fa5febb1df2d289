import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import tseslint from "typescript-eslint";

export default defineConfig(
  globalIgnores(["dist", "test-results", "src/console/api/schema.ts", "src/contract/schema.ts"]),
  js.configs.recommended,
  // The type-aware rules are omitted to keep `npm run check` fast.
  tseslint.configs.recommended,
  {
    files: ["tests/**"],
    // Playwright requires a destructuring pattern as a fixture's first parameter, even if it is empty.
    rules: { "no-empty-pattern": ["error", { allowObjectPatternsAsParameters: true }] },
  },
);
