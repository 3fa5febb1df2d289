import { Bar } from "../../shell/bar";
import { challenges } from "../../shell/challenges";
import { useTitle } from "../../shell/route";
import { isSolved } from "./progress";

export function ChallengeList() {
  useTitle("Kafka challenges");
  const all = challenges();
  return (
    <>
      <Bar />
      <main class="challenges">
        <h1 class="narration">
          Eight production incidents, to cause or to prevent.{" "}
          <small>The simulator judges your attempt, and a link replays it.</small>
        </h1>
        {[...new Set(all.map(({ group }) => group))].map((title) => (
          <section aria-label={title}>
            <h2>{title}</h2>
            <ol>
              {all.map(
                ({ slug, group, path, name, summary }, index) =>
                  group === title && (
                    <li>
                      <a href={path}>
                        <span class={isSolved(slug) ? "badge is-solved" : "badge"}>
                          {isSolved(slug) ? "✓ Solved" : index + 1}
                        </span>
                        <h3>{name}</h3>
                        <p>{summary}</p>
                      </a>
                    </li>
                  ),
              )}
            </ol>
          </section>
        ))}
      </main>
    </>
  );
}
