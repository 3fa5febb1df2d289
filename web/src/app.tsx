import type { ComponentType } from "preact";
import { Hatch } from "./marks/cell";
import { ErrorPage, ErrorBoundary } from "./shell/error-page";
import { route, type PageProps } from "./shell/route";

// Each page is a separate chunk. Navigation uses plain links, so leaving a page closes its simulations.
const pages = import.meta.glob<ComponentType<PageProps>>("./pages/*/page.tsx", { import: "default" });

/** Loads the page of the current route. */
export async function loadPage() {
  // `MODE` is replaced at build time, which leaves the console's code out of the static site.
  const Page: ComponentType<PageProps> | undefined =
    import.meta.env.MODE !== "site" && route.page === "console"
      ? (await import("./console/app")).default
      : await pages[`./pages/${route.page}/page.tsx`]?.();
  if (!Page)
    return <ErrorPage text={["There is no page at this address.", "Choose a page from the navigation bar."]} />;
  return (
    <ErrorBoundary>
      <Hatch />
      <Page slug={route.slug} />
    </ErrorBoundary>
  );
}
