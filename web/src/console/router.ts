// Client-side navigation. The URL holds the page, its filters and its sort order, so links, reload and Back work.

import { computed, signal } from "@preact/signals";
import { parseRoute } from "../shell/route";

const BASE = new URL(document.baseURI);
const address = signal(new URL(location.href));
const relativePath = computed(() => address.value.pathname.slice(BASE.pathname.length));

/** The decoded segments of the current path, relative to `<base>`. */
export const segments = computed(() => relativePath.value.split("/").filter(Boolean).map(decode));

/** Query parameters. Absent and empty values are left out of a URL. */
export type Query = Record<string, string | number | boolean | null | undefined>;

type HistoryEntry = "push" | "replace";

/** A template tag that percent-encodes each value: url`groups/${id}`. For both page links and API paths. */
export const url = (parts: TemplateStringsArray, ...values: (string | number | bigint)[]) =>
  String.raw(
    parts,
    ...values.map((value, index) => (parts[index]?.endsWith("/") ? encode : encodeURIComponent)(String(value))),
  );

/** Returns `path` with the given query parameters set or removed. Its other parameters are kept. */
export function withQuery(path: string, query: Query): string {
  const [pathname = "", ...search] = path.split("?");
  const parameters = new URLSearchParams(search.join("?"));
  for (const [name, value] of Object.entries(query)) {
    if (value == null || value === "") parameters.delete(name);
    else parameters.set(name, String(value));
  }
  return parameters.size > 0 ? `${pathname}?${parameters}` : pathname;
}

/** Returns a query parameter, or "" if it is absent. A component that calls this renders again when the URL changes. */
export const queryParam = (name: string) => address.value.searchParams.get(name) ?? "";

/** Changes query parameters, by default in the current history entry. */
export const setQuery = (query: Query, entry: HistoryEntry = "replace") =>
  navigate(withQuery(location.pathname + location.search, query), entry);

/** Opens a console page without reloading the document. `href` is relative to `<base>`. */
export function navigate(href: string, entry: HistoryEntry = "push") {
  const target = new URL(href, BASE);
  history[entry === "push" && target.href !== location.href ? "pushState" : "replaceState"](null, "", target);
  address.value = target;
}

/** Handles Back, Forward and clicks on links to console pages for the lifetime of the document. */
export function startRouter() {
  // Make `<base>` absolute. The server's relative URL would break after navigating to a path of a different depth.
  document.querySelector("base")?.setAttribute("href", BASE.href);
  addEventListener("popstate", () => (address.value = new URL(location.href)));
  addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isModified = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
    if (!link || isModified || event.defaultPrevented || link.target || link.hasAttribute("download")) return;
    if (!link.href.startsWith(BASE.href)) return;
    if (parseRoute(link.pathname.slice(BASE.pathname.length)).page !== "console") return;
    event.preventDefault();
    navigate(link.href);
  });
}

/**
 * Encodes a path segment. A name that consists only of dots gets two extra dots, because browsers resolve the segments
 * `.` and `..` even when they are percent-encoded. A slash becomes `~1` and a tilde `~0`, as in a JSON Pointer, because
 * proxies such as nginx decode `%2F`, which would change the depth of the path and so the page's `<base>`.
 */
function encode(name: string): string {
  return /^\.+$/.test(name) ? `..${name}` : encodeURIComponent(name.replaceAll("~", "~0").replaceAll("/", "~1"));
}

/** Decodes a path segment. Invalid percent-encoding, such as a hand-typed `100%`, is taken literally. */
function decode(segment: string): string {
  if (/^\.{3,}$/.test(segment)) return segment.slice(2);
  try {
    return decodeURIComponent(segment).replaceAll("~1", "/").replaceAll("~0", "~");
  } catch {
    return segment;
  }
}
