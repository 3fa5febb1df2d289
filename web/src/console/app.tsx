import type { ComponentType } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Bar } from "../shell/bar";
import { isUtc } from "../shell/preferences";
import type { ConsoleSection } from "../shell/route";
import { sentence } from "./api/client";
import type { SessionInfo } from "./api/schema";
import { SessionContext } from "./api/session";
import { useApi } from "./api/use-api";
import { segments, startRouter } from "./router";
import { DialogOutlet } from "./ui/dialog";
import { Checkbox } from "./ui/fields";
import { Icon, type IconName } from "./ui/icon";
import { lazy } from "./ui/lazy";
import { Loaded } from "./ui/loaded";
import { ToastOutlet } from "./ui/toast";
import "./styles/index.css";

type SectionName = ConsoleSection | "overview";

/** The sections by their first path segment. A page receives the remaining segments. */
const SECTIONS: Record<SectionName, { name: string; Page: ComponentType<{ path: string[] }> }> = {
  overview: { name: "Overview", Page: lazy(() => import("./overview/page")) },
  topics: { name: "Topics", Page: lazy(() => import("./topics/page")) },
  groups: { name: "Consumer groups", Page: lazy(() => import("./groups/page")) },
  brokers: { name: "Brokers", Page: lazy(() => import("./brokers/page")) },
  transactions: { name: "Transactions", Page: lazy(() => import("./transactions/page")) },
  schemas: { name: "Schemas", Page: lazy(() => import("./schemas/page")) },
  security: { name: "Users and ACLs", Page: lazy(() => import("./security/page")) },
  connect: { name: "Connect", Page: lazy(() => import("./connect/page")) },
};

startRouter();

/** The console: its navigation, and the page at the current address. */
export default function Console() {
  const session = useApi<SessionInfo>("session", null);
  const [first = "", ...path] = segments.value;
  const section = first in SECTIONS ? (first as SectionName) : "overview";
  const { Page } = SECTIONS[section];
  const main = useRef<HTMLElement>(null);
  const pageKey = `${section}/${path[0]}`;
  // After navigation, move keyboard and screen reader users to the top of the page, as a full page load would.
  useEffect(() => {
    main.current?.scrollTo({ top: 0 });
    if (!main.current?.contains(document.activeElement)) main.current?.focus();
  }, [pageKey]);
  return (
    <SessionContext.Provider value={session.data ?? null}>
      <div class="console">
        <Bar />
        <Sidebar current={section} session={session.data} />
        <main ref={main} tabindex={-1}>
          {session.data ? <Page key={pageKey} path={path} /> : <Loaded resource={session} />}
        </main>
        <DialogOutlet />
        <ToastOutlet />
      </div>
    </SessionContext.Provider>
  );
}

function Sidebar({ current, session }: { current: SectionName; session?: SessionInfo }) {
  return (
    <nav class="sidebar" aria-label="Console">
      {Object.entries(SECTIONS).map(([section, { name }]) => (
        <a href={section === "overview" ? "./" : section} aria-current={section === current ? "page" : undefined}>
          <Icon name={section as IconName} />
          {name}
        </a>
      ))}
      {session?.node_id != null && (
        <a href="topology">
          <Icon name="topology" />
          Topology
        </a>
      )}
      {session && (
        <footer>
          {session.restriction && (
            <details>
              <summary>Read-only</summary>
              {sentence(session.restriction)}
            </details>
          )}
          <span title={`Otherwise, times are in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`}>
            <Checkbox label="Times in UTC" value={isUtc.value} onChange={() => isUtc.toggle()} />
          </span>
          {session.principal && <b>{session.principal}</b>}
          <span title={session.bootstrap}>{session.bootstrap.split(",")[0]}</span>
          <span>
            Ottla {session.version} ·{" "}
            <a class="link" href="api/v1/console/openapi.json">
              API
            </a>
          </span>
        </footer>
      )}
    </nav>
  );
}
