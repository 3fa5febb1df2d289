import type { ComponentChildren } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { reason, type Say } from "../words/format";
import { Bar } from "./bar";
import { Story } from "./story";

/** Stands in for a page that cannot be shown. */
export function Apology({ say, error }: { say: Say; error?: unknown }) {
  return (
    <>
      <Bar />
      <main>
        <Story say={say} />
        {error !== undefined && (
          <p class="notice bad" role="alert">
            {reason(error)}{" "}
            <a class="button" href={location.pathname}>
              Try again
            </a>
          </p>
        )}
      </main>
    </>
  );
}

export function Guarded({ children }: { children: ComponentChildren }) {
  const [error] = useErrorBoundary((error) => reportError(error));
  return error ? (
    <Apology say={["This page could not draw the run.", "The cluster itself is not affected."]} error={error} />
  ) : (
    <>{children}</>
  );
}
