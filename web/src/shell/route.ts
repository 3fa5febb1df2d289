import { useEffect } from "preact/hooks";
import { IS_SITE } from "./site";

/** The first path segments of the console's pages, apart from its overview at the root. */
const CONSOLE_SECTIONS = ["topics", "groups", "brokers", "transactions", "schemas", "security", "connect"] as const;
export type ConsoleSection = (typeof CONSOLE_SECTIONS)[number];

export interface PageProps {
  /** The last path segment of `learn/<slug>` and `explore/run/<slug>`. */
  slug?: string;
}

/**
 * The current route. `page` is `console` or a directory of `pages/`. The path is relative to `<base>`, so a proxy may
 * add any prefix.
 */
export const route = parseRoute(location.pathname.slice(new URL(document.baseURI).pathname.length));

/** Returns the route of a path relative to `<base>`. */
export function parseRoute(path: string): PageProps & { page: string | null } {
  const [first, second, third] = path.split("/").filter((part) => part && part !== "index.html");
  if (first === undefined) return { page: IS_SITE ? "live" : "console" };
  if (CONSOLE_SECTIONS.some((section) => section === first)) return { page: "console" };
  if (first === "topology") return { page: "live" };
  if (first === "learn") return { page: "learn", slug: second };
  return { page: first === "explore" ? (second ?? "cluster") : null, slug: third };
}

export function useTitle(title: string) {
  useEffect(() => void (document.title = `${title} · Ottla explorer`), [title]);
}
