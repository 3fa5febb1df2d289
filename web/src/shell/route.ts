import { useEffect } from "preact/hooks";
import { IS_SITE } from "./site";

/** The first path segments of the console's pages, apart from its overview at the root. */
const CONSOLE_SECTIONS = [
  "topics",
  "groups",
  "clients",
  "brokers",
  "events",
  "transactions",
  "schemas",
  "security",
  "connect",
] as const;
export type ConsoleSection = (typeof CONSOLE_SECTIONS)[number];

export interface PageProps {
  /** The last path segment of `learn/<slug>` and `explore/run/<slug>`. */
  slug?: string;
}

/** The prefix under which the static site serves a page without its navigation, for an iframe. */
export const EMBED = "embed/";

const path = location.pathname.slice(new URL(document.baseURI).pathname.length);
export const IS_EMBEDDED = path.startsWith(EMBED);
/** The current path, relative to `<base>` and without `EMBED`. */
export const pagePath = IS_EMBEDDED ? path.slice(EMBED.length) : path;

/**
 * The current route. `page` is `console` or a directory of `pages/`. The path is relative to `<base>`, so a proxy may
 * add any prefix.
 */
export const route = parseRoute(pagePath);

/** Returns the route of a path relative to `<base>`. */
export function parseRoute(path: string): PageProps & { page: string | null } {
  const [first, second, third] = path.split("/").filter((part) => part && part !== "index.html");
  if (first === undefined) return { page: IS_SITE ? "learn" : "console" };
  if (CONSOLE_SECTIONS.some((section) => section === first)) return { page: "console" };
  if (first === "topology") return { page: "live" };
  if (first === "learn") return { page: "learn", slug: second };
  return { page: first === "explore" ? (second ?? "cluster") : null, slug: third };
}

export const documentTitle = (title: string) => `${title} · Ottla explorer`;

export function useTitle(title: string) {
  useEffect(() => void (document.title = documentTitle(title)), [title]);
}
