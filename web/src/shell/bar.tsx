import type { ComponentChildren } from "preact";
import { Menu } from "../controls/menu";
import { isDark } from "./preferences";
import { IS_EMBEDDED, pagePath, route } from "./route";
import { IS_SITE } from "./site";

/** The explorer's pages, by their directory in `pages/`. */
const PAGES = Object.entries({
  walkthrough: "Walkthrough",
  cluster: "Cluster",
  produce: "Producing",
  groups: "Groups",
  offsets: "Offsets",
  replication: "Replication",
  pipeline: "Transactions",
  lifecycle: "One record",
  sandbox: "Sandbox",
  challenges: "Challenges",
  legend: "Legend",
});

/** The navigation bar. `children` are page-specific controls. */
export function Bar({ children }: { children?: ComponentChildren }) {
  if (IS_EMBEDDED) return <EmbeddedBar />;
  const isInExplorer = route.page === "run" || PAGES.some(([page]) => page === route.page);
  return (
    <header class="bar">
      <a class="brand" href="./">
        ottla
      </a>
      <nav class="sections" aria-label="Sections">
        {!IS_SITE && (
          <a href="./" aria-current={route.page === "console" || route.page === "live" || undefined}>
            Console
          </a>
        )}
        <PageLink page="learn" href="learn" name="Guide" />
        <a href="explore" aria-current={(isInExplorer && route.page !== "challenges") || undefined}>
          Explorer
        </a>
        <PageLink page="challenges" href="explore/challenges" name="Challenges" />
      </nav>
      {children}
      <button onClick={isDark.toggle}>{isDark.value ? "Light" : "Dark"}</button>
      {isInExplorer && <ExplorerPages />}
    </header>
  );
}

/** Replaces the navigation in an iframe. */
function EmbeddedBar() {
  return (
    <header class="bar embedded">
      <a href={pagePath + location.search + location.hash}>
        Open in <span class="brand">ottla</span>
      </a>
    </header>
  );
}

function ExplorerPages() {
  return (
    <nav class="explorer" aria-label="Explorer">
      <Menu appearance="dropdown scenarios" items={async () => (await import("./scenarios")).scenarioMenu()}>
        <span aria-current={route.page === "run" || undefined}>Scenarios</span>
      </Menu>
      <button class="dropdown scenes-open" popovertarget="scenes">
        <span aria-current={route.page !== "run" || undefined}>
          {PAGES.find(([page]) => page === route.page)?.[1] ?? "Scenes"}
        </span>
      </button>
      <div id="scenes" popover="auto">
        {PAGES.map(([page, name]) => (
          <PageLink page={page} href={`explore/${page}`} name={name} />
        ))}
      </div>
    </nav>
  );
}

function PageLink({ page, href, name }: { page: string; href: string; name: string }) {
  return (
    <a href={href} aria-current={route.page === page ? "page" : undefined}>
      {name}
    </a>
  );
}
