// Marks for transactions in a log.

import type { Cell } from "../contract";

export const isMarker = (txn: Cell["txn"]): txn is "commit_marker" | "abort_marker" =>
  txn === "commit_marker" || txn === "abort_marker";

/** The last stable offset. */
export const LsoLine = ({ x, top, bottom }: { x: number; top: number; bottom: number }) => (
  <path class="lso" data-word="Last stable offset (LSO)" d={`M${x} ${top}V${bottom}`} />
);
