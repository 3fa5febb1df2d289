import type { ComponentChildren } from "preact";
import { Menu } from "../controls/menu";
import { isDark } from "./preferences";
import { IS_EMBEDDED, pagePath, parseRoute, route } from "./route";
import { IS_SITE } from "./site";
import { TOURS } from "./tours";

const scene = (page: string, title: string) => ({ href: `explore/${page}`, title });

/** The explorer's pages, apart from the scenarios. */
const GROUPS = {
  Tours: TOURS,
  Scenes: [
    scene("cluster", "Cluster"),
    scene("produce", "Producing"),
    scene("groups", "Groups"),
    scene("offsets", "Offsets"),
    scene("replication", "Replication"),
    scene("pipeline", "Transactions"),
  ],
  Experiments: [scene("sandbox", "Sandbox"), scene("challenges", "Challenges")],
  Reference: [scene("legend", "Legend")],
};

/** Returns whether `href` leads to the current page, or to the list that it belongs to. */
function isCurrent({ href }: { href: string }) {
  const { page, slug } = parseRoute(href);
  return page === route.page && (slug === undefined || slug === route.slug);
}

const currentPage = Object.values(GROUPS).flat().find(isCurrent);

/** The navigation bar. `children` are page-specific controls. */
export function Bar({ children }: { children?: ComponentChildren }) {
  if (IS_EMBEDDED) return <EmbeddedBar />;
  const isInExplorer = route.page === "run" || currentPage !== undefined;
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
        <PageLink href="learn" title="Guide" />
        <a href="explore" aria-current={(isInExplorer && route.page !== "challenges") || undefined}>
          Explorer
        </a>
        <PageLink href="explore/challenges" title="Challenges" />
        <a href="docs/">Docs</a>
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

/** A wide window has a menu of the tours, and a row of the other pages. A narrow one lists all groups in a popover. */
function ExplorerPages() {
  const tours = TOURS.map((tour) => ({
    label: tour.title,
    note: tour.summary,
    isChosen: isCurrent(tour),
    run: () => location.assign(new URL(tour.href, document.baseURI)),
  }));

  return (
    <nav class="explorer" aria-label="Explorer">
      <Menu appearance="dropdown tours" items={tours}>
        <span aria-current={TOURS.some(isCurrent) || undefined}>Tours</span>
      </Menu>
      <Menu appearance="dropdown scenarios" items={async () => (await import("./scenarios")).scenarioMenu()}>
        <span aria-current={!currentPage || undefined}>Scenarios</span>
      </Menu>
      <button class="dropdown scenes-open" popovertarget="scenes">
        <span aria-current={currentPage && true}>{currentPage?.title ?? "Scenes"}</span>
      </button>
      <div id="scenes" popover="auto">
        {Object.entries(GROUPS).map(([name, pages]) => (
          <div role="group" aria-label={name}>
            <b aria-hidden="true">{name}</b>
            {pages.map((page) => (
              <PageLink {...page} />
            ))}
          </div>
        ))}
      </div>
    </nav>
  );
}

function PageLink({ href, title }: { href: string; title: string }) {
  return (
    <a href={href} aria-current={isCurrent({ href }) ? "page" : undefined}>
      {title}
    </a>
  );
}
