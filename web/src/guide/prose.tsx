import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { Bar } from "../shell/bar";
import { useTitle } from "../shell/route";
import { SCENARIO_STEPS, stepLink } from "./scenario-steps";
import { hovered } from "./playback";
import "./guide.css";

type Words = { children: ComponentChildren };

interface ArticleProps extends Words {
  title: string;
  contents: { href: string; title: string; isCurrent?: boolean }[];
}

/**
 * A page of text with figures. The table of contents is in the left margin, or collapsed above the title on narrow
 * screens.
 */
export function Article({ title, contents, children }: ArticleProps) {
  useTitle(title);
  // Scroll to the URL fragment now. The browser's own attempt happened before the page had rendered.
  useEffect(() => void document.getElementById(location.hash.slice(1))?.scrollIntoView(), []);
  const links = () => (
    <ol>
      {contents.map(({ href, title, isCurrent }) => (
        <li>
          <a href={href} aria-current={isCurrent}>
            {title}
          </a>
        </li>
      ))}
    </ol>
  );
  return (
    <>
      <Bar />
      <div class="guide">
        <nav class="contents" aria-label="Contents">
          {links()}
          <details>
            <summary class="quiet">Contents</summary>
            {links()}
          </details>
        </nav>
        <main class="prose">
          <h1>{title}</h1>
          {children}
        </main>
      </div>
    </>
  );
}

/** A term that highlights its entity in the figure while it is hovered or focused. */
export function Term({ highlight, children }: Words & { highlight: string }) {
  const point = () => (hovered.value = highlight);
  const leave = () => (hovered.value = null);
  return (
    <dfn tabindex={0} onMouseEnter={point} onFocus={point} onMouseLeave={leave} onBlur={leave}>
      {children}
    </dfn>
  );
}

/** A margin note that corrects a common misconception. */
export function CommonBelief({ children }: Words) {
  return (
    <div class="margin-note" role="note">
      <b>You may have heard</b> {children}
    </div>
  );
}

/** A note on how Ottla differs from Apache Kafka. */
export function InOttla({ children }: Words) {
  return (
    <p class="difference">
      <b>In Ottla:</b> {children}
    </p>
  );
}

/** A list of `Definition`s. */
export const Definitions = ({ children }: Words) => <dl class="words">{children}</dl>;

export function Definition({ term, children }: Words & { term: ComponentChildren }) {
  return (
    <div>
      <dt>{term}</dt>
      <dd>{children}</dd>
    </div>
  );
}

export const Link = ({ to, children }: Words & { to: string }) => (
  <a class="link" href={to}>
    {children}
  </a>
);

export function Watch({ at, children }: Words & { at: keyof typeof SCENARIO_STEPS }) {
  return (
    <p>
      <a class="watch" href={stepLink(SCENARIO_STEPS[at])}>
        {children}
      </a>
    </p>
  );
}
