import { count } from "../../text/format";
import { sentence } from "../api/client";
import type { ScanEnd, ScanUpdate } from "../api/schema";
import { integer } from "../format";
import { Missing } from "../ui/loaded";
import { ErrorMessage, Problem } from "../ui/status";
import { Waiting } from "../ui/waiting";
import { MAX_RECORDS, type Scan } from "./scan";

const ENDS: Record<ScanEnd, string> = {
  complete: "Complete.",
  inconclusive: "Inconclusive.",
  incomplete: "Ended with errors.",
  record_limit: "Paused at the record limit.",
  size_limit: "Paused at the size limit.",
  time_limit: "Paused at the time limit.",
};

/** Shows a scan's progress and read failures, with a button to stop or continue the scan. */
export function ScanProgress({ scan, isTail = false }: { scan: Scan; isTail?: boolean }) {
  const { isRunning, progress, error, matches, records } = scan;
  if (error && !progress) return <ErrorMessage>{error.message}</ErrorMessage>;
  const headline = isRunning ? (isTail ? "Live." : "Scanning…") : progress?.end ? ENDS[progress.end] : "Stopped.";
  const remaining = isRunning || isTail ? [] : (progress?.remaining ?? []);
  return (
    <>
      <div class="scan-progress">
        <p>
          <b role="status">{headline}</b> {progress && (isTail ? tailSummary : summary)(progress, matches)}
          {records.length > 0 && matches > records.length && ` The table keeps the last ${integer(MAX_RECORDS)}.`}
        </p>
        {isRunning && !isTail && (
          <progress aria-label="Scan" value={progress ? scanned(progress) : 0} max={progress?.total_offsets || 1} />
        )}
        {(isRunning || isTail || (remaining.length > 0 && scan.resume)) && (
          <button
            type="button"
            class="button small"
            onClick={isRunning ? scan.stop : isTail ? scan.restart : scan.resume}
          >
            {isRunning ? "Stop" : isTail ? "Restart" : "Continue"}
          </button>
        )}
        {remaining.length > 0 && (
          <details>
            <summary>Remaining offsets</summary>
            <ul tabindex={0}>
              {remaining.map(({ partition, start, end }) => (
                <li>
                  Partition {partition}: {integer(start)} to {integer(BigInt(end) - 1n)}
                </li>
              ))}
            </ul>
          </details>
        )}
      </div>
      {isRunning && !(isTail && progress) && <Waiting />}
      {error && <ErrorMessage>{error.message}</ErrorMessage>}
      {progress?.error && <ErrorMessage>{sentence(progress.error)}</ErrorMessage>}
      {progress && <Missing reasons={omissions(progress)} />}
      {!isTail && progress && progress.unstable_offsets > 0 && (
        <Problem scenario="hanging-tx">
          An open transaction hides the last {count(progress.unstable_offsets, "offset")}. Select “Uncommitted” to see
          them.
        </Problem>
      )}
    </>
  );
}

const scanned = ({ total_offsets, remaining }: ScanUpdate) =>
  remaining.reduce((rest, { start, end }) => rest - Number(BigInt(end) - BigInt(start)), total_offsets);

const summary = (progress: ScanUpdate, matches: number) =>
  `Found ${count(matches, "record")} in ${integer(scanned(progress))} of ${count(progress.total_offsets, "offset")}.`;

const tailSummary = ({ skipped_offsets }: ScanUpdate, matches: number) =>
  `Received ${count(matches, "record")}${skipped_offsets ? `, and skipped ${count(skipped_offsets, "offset")} to keep up` : ""}.`;

const omissions = (progress: ScanUpdate) => [
  ...progress.failures.map(({ partition, reason }) => `Cannot read partition ${partition}: ${reason}`),
  ...doubtsOf(progress),
];

/** Returns the reasons why the matches of a filter may not be what the user meant. */
export function doubtsOf(doubts: Pick<ScanUpdate, "undecided_records" | "absent_fields">): string[] {
  const { undecided_records, absent_fields } = doubts;
  const absent = absent_fields.map((field) => `No scanned record has ${field}. Check its spelling and the format`);
  const missed = count(undecided_records, "record");
  const undecided = `The filter may have missed ${missed} that it could not decode or compare`;
  return undecided_records > 0 ? [...absent, undecided] : absent;
}
