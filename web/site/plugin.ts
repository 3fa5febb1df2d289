import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Plugin } from "vite";
import { record } from "../src/guide/recording";
import { recordOpening } from "../src/pages/cluster/opening";
import { ONE_LOG } from "../src/pages/learn/intro/designs";
import { Simulation } from "../src/simulation/simulation";
import { PREVIEW } from "./document";
import { connectToEngine, ENGINE, SITE } from "./engine";
import { routeFiles } from "./routes";

/**
 * Vite plugin that builds the static site. Adds the WebAssembly engine, snapshots of the first figure and the Cluster
 * scene, and a prerendered `index.html` for each route. `OTTLA_SITE_URL` is the address at which the site will be
 * published.
 */
export function site(): Plugin {
  // Compress with xz: gzip output would be 50% larger, and Brotli requires support from the web host.
  const engine = execFileSync("xz", ["--check=crc32", "--lzma2=preset=6e,pb=0,lc=4", "--stdout", ENGINE], {
    maxBuffer: Infinity,
  });
  const name = `engine-${createHash("sha256").update(engine).digest("hex").slice(0, 8)}.xz`;
  const url = process.env.OTTLA_SITE_URL ? new URL(process.env.OTTLA_SITE_URL.replace(/\/*$/, "/")) : undefined;
  return {
    name: "site",
    config: async () => ({
      define: {
        "import.meta.env.ENGINE_FILE": JSON.stringify(name),
        "import.meta.env.OPENING": JSON.stringify(await recordOpening(connectToEngine)),
        "import.meta.env.FIRST_FIGURE": JSON.stringify(await recordFirstFigure()),
      },
      build: { outDir: SITE, emptyOutDir: true },
    }),
    generateBundle: {
      // Run after Vite has added `index.html` to the bundle.
      order: "post",
      async handler(_, bundle) {
        const files = {
          [`assets/${name}`]: engine,
          [PREVIEW.file]: readFileSync(`site/${PREVIEW.file}`),
          ...(await routeFiles(bundle, url)),
        };
        delete bundle["index.html"];
        for (const [fileName, source] of Object.entries(files)) this.emitFile({ type: "asset", fileName, source });
      },
    },
  };
}

/** Returns the frame that the front page shows while the engine loads. */
async function recordFirstFigure() {
  for await (const { moment } of record(new Simulation({}, undefined, connectToEngine), ONE_LOG)) return moment;
}
