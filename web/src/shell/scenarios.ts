// Names and summaries are read from the scenario files at build time, so listing scenarios needs no simulation. The
// named imports keep the rest of each file out of the bundle.

import type { Scenario } from "../contract";
import type { MenuItem } from "../controls/menu";
import { route } from "./route";
import { THEMES } from "./themes";

const NAMES = import.meta.glob<string>("../../../crates/apps/explorer/scenarios/*.json", {
  eager: true,
  import: "name",
});
const SUMMARIES = import.meta.glob<string>("../../../crates/apps/explorer/scenarios/*.json", {
  eager: true,
  import: "summary",
});

export interface ListedScenario extends Omit<Scenario, "variants"> {
  theme: string;
}

/** Returns the scenarios in menu order. */
export const scenarios = (): ListedScenario[] =>
  THEMES.flatMap(({ name: theme, slugs }) =>
    slugs.map((slug) => {
      const file = `../../../crates/apps/explorer/scenarios/${slug}.json`;
      return { slug, theme, name: NAMES[file] ?? slug, summary: SUMMARIES[file] ?? "" };
    }),
  );

export const scenarioMenu = (): MenuItem[] =>
  scenarios().map(({ slug, theme, name, summary }) => ({
    label: name,
    note: summary,
    group: theme,
    isChosen: route.page === "run" && route.slug === slug,
    run: () => location.assign(new URL(`explore/run/${slug}`, document.baseURI)),
  }));
