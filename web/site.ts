import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Plugin } from "vite";
import { recordOpening } from "./src/pages/cluster/opening";
import { CHAPTERS } from "./src/pages/learn/chapters";
import { Connection } from "./src/simulation/transport";
import { instantiate } from "./src/simulation/wasm";

/** Cargo's target directory, in which `cargo xtask site` builds the engine before it runs Vite. */
const TARGET_DIR = process.env.CARGO_TARGET_DIR ?? "../target";
const ENGINE = `${TARGET_DIR}/wasm32-unknown-unknown/wasm/ottla_wasm.wasm`;
export const SITE = `${TARGET_DIR}/site`;

/** The node's content security policy, without the directives that a meta element does not support. */
const POLICY = "default-src 'self'; object-src 'none'; base-uri 'self'; form-action 'none'";

/**
 * Vite plugin that builds the static site. Adds the WebAssembly engine, a snapshot of the opening scene, and an
 * `index.html` for each route.
 */
export function site(): Plugin {
  // Compress with xz: gzip output would be 50% larger, and Brotli requires support from the web host.
  const engine = execFileSync("xz", ["--check=crc32", "--lzma2=preset=6e,pb=0,lc=4", "--stdout", ENGINE], {
    maxBuffer: Infinity,
  });
  const name = `engine-${createHash("sha256").update(engine).digest("hex").slice(0, 8)}.xz`;
  return {
    name: "site",
    config: async () => ({
      define: {
        "import.meta.env.ENGINE_FILE": JSON.stringify(name),
        "import.meta.env.OPENING": JSON.stringify(await recordOpening(connectToEngine)),
      },
      build: { outDir: SITE, emptyOutDir: true },
    }),
    transformIndexHtml: (html) =>
      html.replace("<base", `<meta http-equiv="Content-Security-Policy" content="${POLICY}" />\n    $&`),
    writeBundle() {
      writeFileSync(join(SITE, "assets", name), engine);
      const document = readFileSync(join(SITE, "index.html"), "utf8");
      for (const route of routes()) {
        const base = route.replace(/[^/]+/g, "..") || ".";
        mkdirSync(join(SITE, route), { recursive: true });
        writeFileSync(join(SITE, route, "index.html"), document.replace('<base href="/"', `<base href="${base}/"`));
      }
    },
  };
}

let compiled: WebAssembly.Module | undefined;

/** Connects to a new simulation that runs the site's WebAssembly engine in this process. */
export function connectToEngine(): Connection {
  const handle = instantiate((compiled ??= new WebAssembly.Module(readFileSync(ENGINE))));
  return new Connection((on) => ({ send: (text) => on.message(handle(text)), close() {} }));
}

export const scenarios = () => readdirSync("../crates/apps/explorer/scenarios").map((file) => basename(file, ".json"));

function routes(): string[] {
  const scenes = readdirSync("src/pages").filter(
    (page) => existsSync(`src/pages/${page}/page.tsx`) && page !== "live" && page !== "learn",
  );
  return [
    "",
    "explore",
    "learn",
    ...scenes.map((scene) => `explore/${scene}`),
    ...scenarios().map((slug) => `explore/run/${slug}`),
    ...CHAPTERS.map(({ slug }) => `learn/${slug}`),
  ];
}
