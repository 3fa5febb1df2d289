import { download } from "../../controls/download";
import { count } from "../../text/format";
import { bytes } from "../format";
import { Dialog } from "../ui/dialog";
import { ScanProgress } from "./progress";
import { useScan, type ScanRequest } from "./scan";

/** The server's limit for one scan. */
const LIMIT = 100_000;

/** Collects all matches of a search, and saves them as a file. */
export function ExportDialog({ request }: { request: ScanRequest }) {
  // Export the oldest records first, so that producing the file to a topic preserves the order of each key's records.
  // With one record per key, the order does not matter, and only a scan from the end can find them.
  const order = request.latest_per_key ? "newest_first" : "oldest_first";
  const scan = useScan({ ...request, mode: "export", order, limit: LIMIT });
  const file = new Blob(scan.parts);
  return (
    <Dialog title="Export records">
      <div class="form">
        <p>
          The file contains the matching records, {order.replace("_", " ")}, with one JSON object per line.{" "}
          <code>ottla produce --json</code> reads this format.
        </p>
        <ScanProgress scan={scan} />
        <footer>
          <button
            type="button"
            class="button primary"
            disabled={scan.isRunning || scan.matches === 0}
            onClick={() => download(`${request.topic}.ndjson`, file)}
          >
            Save {count(scan.matches, "record")} ({bytes(file.size)})
          </button>
        </footer>
      </div>
    </Dialog>
  );
}
