// The landing section's links to the scenarios.

import { scenarios } from "../../shell/scenarios";
import { THEMES } from "../../shell/themes";
import { THUMBNAILS } from "./thumbnails";

const [FEATURED, ...OTHERS] = THEMES.map(({ name }) => ({
  name,
  scenarios: scenarios().filter(({ theme }) => theme === name),
}));

export function ScenarioCards() {
  return (
    <div class="cards">
      {FEATURED?.scenarios.map(({ slug, name, summary }) => (
        <a class="card" href={`explore/run/${slug}`}>
          <div>
            <svg width={244} height={160} viewBox="22 40 244 160" aria-hidden="true">
              {THUMBNAILS[slug]}
            </svg>
          </div>
          <h2>{name}</h2>
          <p>{summary}</p>
        </a>
      ))}
    </div>
  );
}

export function ScenarioList() {
  return (
    <section class="more-scenarios" aria-label="More scenarios">
      <h2>More scenarios</h2>
      {OTHERS.map(({ name, scenarios }) => (
        <div>
          <h3>{name}</h3>
          {scenarios.map(({ slug, name, summary }) => (
            <a href={`explore/run/${slug}`}>
              <b>{name}</b> {summary}
            </a>
          ))}
        </div>
      ))}
    </section>
  );
}
