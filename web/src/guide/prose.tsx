import type { ComponentChildren } from "preact";
import { useKeys } from "../controls/keys";
import { Bar } from "../shell/bar";
import { useTitle } from "../shell/route";
import { ACTS, actLink } from "./acts";
import { pointedAt, togglePlaying } from "./playback";
import "./guide.css";

type Words = { children: ComponentChildren };

interface ArticleProps extends Words {
  title: string;
  contents: { href: string; title: string; isCurrent?: boolean }[];
}

/** A page of prose with figures. The contents stand in the left margin, or fold above the title where there is none. */
export function Article({ title, contents, children }: ArticleProps) {
  useTitle(title);
  useKeys({ " ": togglePlaying });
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

/** A word that inks its thing in the figure while one points at it. */
export function Term({ ink, children }: Words & { ink: string }) {
  const point = () => (pointedAt.value = ink);
  const leave = () => (pointedAt.value = null);
  return (
    <dfn tabindex={0} onMouseEnter={point} onFocus={point} onMouseLeave={leave} onBlur={leave}>
      {children}
    </dfn>
  );
}

/** A note in the margin that corrects a common simplification. */
export function Heard({ children }: Words) {
  return (
    <div class="heard" role="note">
      <b>You may have heard</b> {children}
    </div>
  );
}

export function Watch({ at, children }: Words & { at: keyof typeof ACTS }) {
  return (
    <p>
      <a class="watch" href={actLink(ACTS[at])}>
        {children}
      </a>
    </p>
  );
}
