import type { Retention, Topic } from "../api/schema";
import { useApi } from "../api/use-api";
import { ago, bytes, dateTime, integer, timeSpan } from "../format";
import { url } from "../router";

/** The retention is read from the topic's records, and changes slowly. */
const POLL_MS = 15_000;

/** A topic's size and the age of its records, with what its retention does next. */
export function TopicSummary({ topic }: { topic: Topic }) {
  const { data: retention, error } = useApi<Retention>(url`topic/retention?name=${topic.name}`, POLL_MS);
  const age = (time_ms?: number | null) => (
    <span title={time_ms == null ? undefined : dateTime(time_ms)}>{ago(time_ms)}</span>
  );

  return (
    <section class="topic-summary" aria-label="Summary">
      <dl>
        <div>
          <dt>Size</dt>
          <dd>{bytes(topic.size_bytes)}</dd>
        </div>
        <div title="Counted by offsets, which include compacted records and transaction markers">
          <dt>Records, at most</dt>
          <dd>{integer(topic.offsets)}</dd>
        </div>
        <div>
          <dt>Oldest record</dt>
          <dd>{age(retention?.oldest_record_ms)}</dd>
        </div>
        <div>
          <dt>Last write</dt>
          <dd>{age(retention?.last_write_ms)}</dd>
        </div>
        <div>
          <dt>Next deletion</dt>
          <dd>{nextDeletion(retention)}</dd>
        </div>
      </dl>
      <p>{error?.message ?? retention?.explanation}</p>
    </section>
  );
}

function nextDeletion(retention?: Retention): string {
  if (retention?.next_deletion_ms == null) return "—";

  const earliest_ms = retention.next_deletion_ms - Date.now();
  if (retention.is_held && earliest_ms <= 0) return "once its groups have read them";
  if (retention.next_deletion_by_ms === null)
    return earliest_ms > 0 ? `in ${timeSpan(earliest_ms)} or later` : "from now on";

  const latest_ms = retention.next_deletion_by_ms - Date.now();
  if (latest_ms <= 0) return "due";
  if (retention.next_deletion_by_ms === retention.next_deletion_ms) return `in ${timeSpan(latest_ms)}`;
  return earliest_ms > 0 ? `in ${timeSpan(earliest_ms)} to ${timeSpan(latest_ms)}` : `within ${timeSpan(latest_ms)}`;
}
