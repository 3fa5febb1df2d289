import { ColorKey } from "../../panel/color-key";
import { Bar } from "../../shell/bar";
import { useTitle } from "../../shell/route";
import { MARKS } from "./marks";
import "./legend.css";

export default function Page() {
  useTitle("Legend");
  return (
    <>
      <Bar />
      <main class="legend">
        <h1 class="narration">
          Legend: each kind of component has a color, and so has each record key.{" "}
          <small>
            <span class="now">Blue</span> is the subject of the narration. <span class="bad">Red</span> marks faults.
          </small>
        </h1>
        <ColorKey />
        {Object.entries(MARKS).map(([title, marks]) => (
          <section>
            <h2>{title}</h2>
            <ul class="legend-marks">
              {marks.map(({ name, meaning, picture }) => (
                <li>
                  <svg class="drawing" width={200} height={64} aria-hidden="true">
                    {picture}
                  </svg>
                  <h3>{name}</h3>
                  <p>{meaning}</p>
                </li>
              ))}
            </ul>
          </section>
        ))}
      </main>
    </>
  );
}
