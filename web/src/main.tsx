import { render, type ComponentType } from "preact";
import { Hatch } from "./marks/cell";
import { ErrorPage, ErrorBoundary } from "./shell/error-page";
import { route, type PageProps } from "./shell/route";
import { IS_SITE } from "./shell/site";
import { startWorker } from "./simulation/worker";

/** These pages open without a simulation. A figure in the guide loads the engine when it scrolls into view. */
const PAGES_WITHOUT_ENGINE = [null, "live", "learn", "legend"];

// Start loading the engine first, because it takes the longest.
if (IS_SITE && !PAGES_WITHOUT_ENGINE.includes(route.page)) startWorker();

// Each page is a separate chunk. Navigation uses plain links, so leaving a page closes its simulations.
const pages = import.meta.glob<ComponentType<PageProps>>("./pages/*/page.tsx", { import: "default" });

async function load() {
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

void load()
  .catch((error: unknown) => (
    <ErrorPage text={["This page did not load.", "The server may have stopped or been upgraded."]} error={error} />
  ))
  .then((page) => render(page, document.getElementById("page") ?? document.body));
