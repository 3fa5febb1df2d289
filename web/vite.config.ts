import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { defineConfig, runnerImport, type Plugin } from "vite";

/** Writes `x.br` and `x.gz` next to each JS, CSS and SVG asset, so that the node need not compress at runtime. */
const precompress: Plugin = {
  name: "precompress",
  writeBundle({ dir = "dist" }, bundle) {
    for (const name of Object.keys(bundle).filter((name) => /\.(js|css|svg)$/.test(name))) {
      const content = readFileSync(join(dir, name));
      writeFileSync(join(dir, `${name}.br`), brotliCompressSync(content));
      writeFileSync(join(dir, `${name}.gz`), gzipSync(content, { level: 9 }));
    }
  },
};

/** Blocks rendering until the script has applied the saved theme, to avoid a flash of the wrong theme. */
const paintAfterScript: Plugin = {
  name: "paint-after-script",
  transformIndexHtml: (html) => html.replace('<script type="module"', '$& blocking="render"'),
};

/** Reads the glossary during the build, so that the pages load only their own terms, and a missing one fails here. */
const evaluateGlossary: Plugin = {
  name: "evaluate-glossary",
  apply: "build",
  async load(id) {
    if (!id.endsWith("/src/text/definitions.ts")) return;
    const { module } = await runnerImport<typeof import("./src/text/definitions")>(id);
    return `export const GLOSSARY = ${JSON.stringify(module.GLOSSARY)};`;
  },
};

/** The plugin imports JSX and the pages' own modules, which need Vite's transforms. A configuration gets none. */
async function site(): Promise<Plugin> {
  const { module } = await runnerImport<typeof import("./site/plugin")>("./site/plugin.ts");
  return module.site();
}

const node = process.env.OTTLA_URL;

export default defineConfig(({ mode }) => ({
  base: "./",
  plugins: [mode === "site" ? site() : precompress, paintAfterScript, evaluateGlossary],
  build: {
    target: "es2022",
    // The first browsers with `light-dark()`. For older ones, the minifier would rewrite every color that uses it.
    cssTarget: ["chrome123", "firefox120", "safari17.5"],
    // The content security policy forbids data: URLs, so nothing is inlined.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
  },
  server: { proxy: node ? { "/api": { target: node, ws: true } } : undefined },
}));
