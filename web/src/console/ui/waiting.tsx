import { useEffect, useState } from "preact/hooks";
import { request, sentence } from "../api/client";
import type { Delays } from "../api/schema";
import { Icon } from "./icon";

/** How long a request may be pending without an explanation. */
const SILENCE_MS = 1500;
/** When the cluster is first checked. Most requests have ended by then, and the check itself can take over a second. */
const FIRST_CHECK_MS = 400;
const CHECK_INTERVAL_MS = 3000;

/**
 * Explains a slow request by naming the brokers, the controller or the partitions that it may be waiting for. Render it
 * for as long as the request is pending. If the cluster is not the cause, it shows `fallback`, or nothing.
 */
export function Waiting({ fallback }: { fallback?: string }) {
  const [isOverdue, setOverdue] = useState(false);
  const [causes, setCauses] = useState<string[]>([]);
  useEffect(() => {
    let isMounted = true;
    const check = async () => {
      const found = await findCauses();
      if (!isMounted) return;
      setCauses(found);
      nextCheck = setTimeout(check, CHECK_INTERVAL_MS);
    };
    let nextCheck = setTimeout(check, FIRST_CHECK_MS);
    const overdue = setTimeout(() => setOverdue(true), SILENCE_MS);
    return () => {
      isMounted = false;
      [nextCheck, overdue].forEach(clearTimeout);
    };
  }, []);
  const text = causes.map(sentence).join(" ") || fallback;
  if (!isOverdue || !text) return null;
  return (
    <div class="callout" role="status">
      <Icon name="busy" />
      <div>
        <b>Waiting.</b> {text}
      </div>
    </div>
  );
}

let pendingCheck: Promise<string[]> | undefined;

/** Concurrent callers share one request, because a browser opens only six connections to a server. */
function findCauses() {
  return (pendingCheck ??= request<Delays>("GET", "delays")
    // If the check fails, the pending request will report its own error.
    .then(
      ({ causes }) => causes,
      () => [],
    )
    .finally(() => (pendingCheck = undefined)));
}

/** A fallback for a request that shows no progress of its own. */
export const NO_RESPONSE = "The cluster has not responded yet.";
