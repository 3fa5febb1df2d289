import { test as base, expect } from "@playwright/test";
import { startNode, type Node } from "./node";

export { expect };

/** Every test has a real node. It fails if the page throws, breaks its content security policy, or asks another origin. */
export const test = base.extend<object, { node: Node }>({
  node: [
    async ({}, use) => {
      const node = await startNode();
      await use(node);
      await node.stop();
    },
    { scope: "worker" },
  ],
  baseURL: ({ node }, use) => use(node.url),
  page: async ({ page }, use) => {
    const faults: string[] = [];
    let host = "";
    const asked = (url: string) => new URL(url).host === host || faults.push(`The page asked for ${url}`);
    page.on("pageerror", (error) => faults.push(error.stack ?? error.message));
    page.on("console", (line) => /Content Security Policy|attribute .*(Expected|negative)/.test(line.text()) && faults.push(line.text()));
    page.on("request", (request) => (request.isNavigationRequest() ? (host = new URL(request.url()).host) : asked(request.url())));
    page.on("websocket", (socket) => asked(socket.url()));
    await use(page);
    expect(faults).toEqual([]);
  },
});
