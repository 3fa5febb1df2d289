import type { ComponentChildren } from "preact";
import type { ConsoleSection } from "../shell/route";
import { Icon } from "./ui/icon";
import "./styles/frame.css";

/** The first path segment of a page in the sidebar. The overview has none. */
export type SectionName = ConsoleSection | "overview" | "topology";

const NAMES: Record<SectionName, string> = {
  overview: "Overview",
  topics: "Topics",
  groups: "Consumer groups",
  clients: "Clients",
  brokers: "Brokers",
  events: "Events",
  transactions: "Transactions",
  schemas: "Schemas",
  security: "Users and ACLs",
  connect: "Connect",
  topology: "Topology",
};

interface SidebarProps {
  current: SectionName;
  /** Only a node has the Topology page. */
  hasTopology: boolean;
  children?: ComponentChildren;
}

/** The links to the console's sections. */
export function Sidebar({ current, hasTopology, children }: SidebarProps) {
  const sections = (Object.keys(NAMES) as SectionName[]).filter((section) => hasTopology || section !== "topology");
  return (
    <nav class="sidebar" aria-label="Console">
      {sections.map((section) => (
        <a href={section === "overview" ? "./" : section} aria-current={section === current ? "page" : undefined}>
          <Icon name={section} />
          <span>{NAMES[section]}</span>
        </a>
      ))}
      {children}
    </nav>
  );
}
