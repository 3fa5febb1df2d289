// Runs in Node.js, once per route, with the globals of `renderer.ts`.

import { renderToString } from "preact-render-to-string";
import { loadPage } from "../src/app";

export { documentTitle, EMBED, route } from "../src/shell/route";
export { summaries } from "../src/shell/summaries";

/** Returns the page as it looks before its effects have run, which is also the browser's first render. */
export const render = async () => renderToString(await loadPage());
