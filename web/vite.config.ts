import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { defineConfig, type Plugin } from "vite";

/** The node sends `x.gz` for `x`, and so needs no compressor. */
const precompress: Plugin = {
  name: "precompress",
  writeBundle({ dir = "dist" }, bundle) {
    for (const name of Object.keys(bundle).filter((name) => /\.(js|css|svg)$/.test(name))) {
      writeFileSync(join(dir, `${name}.gz`), gzipSync(readFileSync(join(dir, name)), { level: 9 }));
    }
  },
};

/** The script sets the chosen theme. A paint before it would flash in the other one. */
const paintAfterScript: Plugin = {
  name: "paint-after-script",
  transformIndexHtml: (html) => html.replace('<script type="module"', '$& blocking="render"'),
};

const node = process.env.OTTLA_URL;

export default defineConfig({
  base: "./",
  plugins: [precompress, paintAfterScript],
  // The content security policy forbids data: URLs, so nothing is inlined.
  build: { target: "es2022", assetsInlineLimit: 0, modulePreload: { polyfill: false }, reportCompressedSize: false },
  server: { proxy: node ? { "/api": { target: node, ws: true } } : {} },
});
