import type { ComponentChildren } from "preact";
import { sentence } from "../api/client";
import { refresh, type Resource } from "../api/use-api";
import { ago } from "../format";
import { Icon } from "./icon";
import { Empty } from "./page";
import { ErrorMessage } from "./status";
import { NO_RESPONSE, Waiting } from "./waiting";

/**
 * Renders a resource in each of its states: loading, failed, stale (dimmed, with its age) and partial (with the
 * response's `warnings`). `children` is a plain function, so it must not call hooks.
 */
export function Loaded<T extends object>(props: { resource: Resource<T>; children?(data: T): ComponentChildren }) {
  const { data, error, updated_ms } = props.resource;
  if (!data && !error)
    return (
      <div class="skeleton" aria-busy="true">
        <Waiting fallback={NO_RESPONSE} />
      </div>
    );
  if (error?.isUnsupported) return <Unavailable>{error.message}</Unavailable>;
  return (
    <div class={`loaded ${error ? "outdated" : ""} ${error?.status === 0 ? "disconnected" : ""}`}>
      {error && (
        <ErrorMessage>
          {error.message} {data && `Last updated ${ago(updated_ms)}. `}
          <button type="button" class="link" onClick={refresh}>
            Retry
          </button>
        </ErrorMessage>
      )}
      {data && "warnings" in data && Array.isArray(data.warnings) && <Missing reasons={data.warnings} />}
      {data && props.children?.(data)}
    </div>
  );
}

/** Replaces a feature that the cluster lacks. `children` say why. */
export function Unavailable({ children }: { children: ComponentChildren }) {
  return (
    <Empty title="Not available on this cluster">
      <p>{children}</p>
    </Empty>
  );
}

/** Lists the data that is missing from a partial response. */
export function Missing({ reasons }: { reasons: string[] }) {
  const [first, ...rest] = reasons.map(sentence);
  if (!first) return null;
  return (
    <div class="callout" role="status">
      <Icon name="idle" />
      <div>
        <b>Incomplete.</b> {first}
        {rest.length > 0 && (
          <details>
            <summary>{rest.length} more</summary>
            {rest.map((reason) => (
              <p>{reason}</p>
            ))}
          </details>
        )}
      </div>
    </div>
  );
}
