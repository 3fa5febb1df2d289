import type { ComponentType } from "preact";
import { Hatch } from "./marks/hatch";
import { ErrorPage, ErrorBoundary } from "./shell/error-page";
import { route, type PageProps } from "./shell/route";

// Each page is a separate chunk. Navigation uses plain links, so leaving a page closes its simulations.
const pages = import.meta.glob<ComponentType<PageProps>>(["./pages/*/page.tsx", "!./pages/live/*"], {
  import: "default",
});

async function importPage(): Promise<ComponentType<PageProps> | undefined> {
  // `MODE` is replaced at build time, which leaves the pages about a real cluster out of the static site.
  if (import.meta.env.MODE !== "site") {
    if (route.page === "console") return (await import("./console/app")).default;
    if (route.page === "live") return (await import("./pages/live/page")).default;
  }
  return pages[`./pages/${route.page}/page.tsx`]?.();
}

/** Loads what takes the place of a page whose visitor has not signed in. The static site has no such page. */
export async function loadSignIn(proof: "password" | "token") {
  if (import.meta.env.MODE === "site") return null;
  const SignIn = (await import("./console/sign-in")).default;
  return <SignIn proof={proof} />;
}

/** Loads the page of the current route. */
export async function loadPage() {
  const Page = await importPage();
  if (!Page)
    return <ErrorPage text={["There is no page at this address.", "Choose a page from the navigation bar."]} />;
  return (
    <ErrorBoundary>
      <Hatch />
      <Page slug={route.slug} />
    </ErrorBoundary>
  );
}
