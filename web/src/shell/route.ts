import { useEffect } from "preact/hooks";

export interface PageProps {
  /** The last path segment of `learn/<slug>` and `explore/run/<slug>`. */
  slug?: string;
}

/**
 * The current route. `page` is a directory of `pages/`. The path is relative to `<base>`, so a proxy may add any
 * prefix.
 */
export const route = parse(location.pathname.slice(new URL(document.baseURI).pathname.length));

function parse(path: string): PageProps & { page: string | null } {
  const [first, second, third] = path.split("/").filter((part) => part && part !== "index.html");
  if (first === undefined) return { page: "live" };
  if (first === "learn") return { page: "learn", slug: second };
  return { page: first === "explore" ? (second ?? "cluster") : null, slug: third };
}

export function useTitle(title: string) {
  useEffect(() => void (document.title = `${title} · Ottla explorer`), [title]);
}
