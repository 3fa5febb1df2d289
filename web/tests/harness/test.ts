import { test as base, expect } from "@playwright/test";
import { startNode, type Node } from "./node";

export { expect };

/**
 * Provides a real Ottla node, shared by the tests of one Playwright worker. A test fails if the page throws, violates
 * its content security policy, or contacts another origin.
 */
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
    const problems: string[] = [];
    let host = "";
    const checkOrigin = (url: string) => new URL(url).host === host || problems.push(`The page requested ${url}`);
    page.on("pageerror", (error) => problems.push(error.stack ?? error.message));
    page.on(
      "console",
      (line) =>
        /Content Security Policy|attribute .*(Expected|negative)/.test(line.text()) && problems.push(line.text()),
    );
    page.on("request", (request) =>
      request.isNavigationRequest() ? (host = new URL(request.url()).host) : checkOrigin(request.url()),
    );
    page.on("websocket", (socket) => checkOrigin(socket.url()));
    await use(page);
    expect(problems).toEqual([]);
  },
});
