import type { ConsoleSection } from "../shell/route";

/** The first path segment of a page in the sidebar. The overview has none. */
export type SectionName = ConsoleSection | "overview" | "topology";

/** The name of each section, and the heading under which it is listed. The order is that of the sidebar. */
export const SECTION_TITLES: Record<SectionName, { name: string; group: string }> = {
  overview: { name: "Overview", group: "" },
  topology: { name: "Topology", group: "" },
  topics: { name: "Topics", group: "Data" },
  schemas: { name: "Schemas", group: "Data" },
  groups: { name: "Consumer groups", group: "Applications" },
  clients: { name: "Clients", group: "Applications" },
  transactions: { name: "Transactions", group: "Applications" },
  connect: { name: "Connect", group: "Applications" },
  brokers: { name: "Brokers", group: "Cluster" },
  events: { name: "Events", group: "Cluster" },
  security: { name: "Access and quotas", group: "Cluster" },
};

/** Returns the sections in order. Only a node has the Topology page. */
export const sectionsOf = (hasTopology: boolean) =>
  (Object.keys(SECTION_TITLES) as SectionName[]).filter((section) => hasTopology || section !== "topology");

export const sectionHref = (section: SectionName) => (section === "overview" ? "./" : section);
