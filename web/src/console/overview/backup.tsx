import type { BackupStatus } from "../api/schema";
import { bytes, dateTime, timeSpan } from "../format";
import { Section, Stats } from "../ui/page";

/** What `ottla backup status` shows. The causes of a failure are among the page's problems. */
export function Backup(backup: BackupStatus) {
  const progress = backup.complete_at_ms == null ? "Starting" : "OK";
  return (
    <Section
      title="Backup"
      aside={`Interval ${timeSpan(backup.interval_ms)}, retention ${timeSpan(backup.retention_ms)}`}
    >
      <Stats
        items={[
          { name: "Status", value: backup.is_failing ? "Failing" : progress, isBad: backup.is_failing },
          { name: "Restorable from", value: dateTime(backup.oldest_at_ms) },
          { name: "Complete up to", value: dateTime(backup.complete_at_ms) },
          { name: "Lag", value: timeSpan(backup.lag_ms) },
          { name: "Size", value: bytes(backup.size_bytes) },
        ]}
      />
    </Section>
  );
}
