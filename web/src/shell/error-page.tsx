import type { ComponentChildren } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { messageOf, type NarrationText } from "../text/format";
import { Bar } from "./bar";
import { NarrationHeading } from "./narration";

/** Shown in place of a page that failed to load or render. */
export function ErrorPage({ text, error }: { text: NarrationText; error?: unknown }) {
  return (
    <>
      <Bar />
      <main>
        <NarrationHeading text={text} />
        {error !== undefined && (
          <p class="notice bad" role="alert">
            {messageOf(error)}{" "}
            <a class="button" href={location.pathname}>
              Try again
            </a>
          </p>
        )}
      </main>
    </>
  );
}

export function ErrorBoundary({ children }: { children: ComponentChildren }) {
  const [error] = useErrorBoundary((error) => reportError(error));
  return error ? (
    <ErrorPage text={["This page failed to render.", "The live cluster is not affected."]} error={error} />
  ) : (
    <>{children}</>
  );
}
