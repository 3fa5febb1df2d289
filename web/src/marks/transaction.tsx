// Marks for transactions in a log.

import type { Cell } from "../contract";
import type { Box } from "./geometry";

export const isMarker = (txn: Cell["txn"]) => txn === "commit_marker" || txn === "abort_marker";

/** Returns whether a cell looks different from a plain record. A committed record does not. */
export const hasTxnMark = (txn: Cell["txn"]) => txn !== undefined && txn !== "committed";

/** A transaction marker, or a record of an open, committed or aborted transaction. */
export function TxnCell({ box, txn, isHighlighted }: { box: Box; txn: Cell["txn"]; isHighlighted?: boolean }) {
  if (!hasTxnMark(txn)) return <rect class={isHighlighted ? "highlight-fill" : "lead"} {...box} />;
  const { x, y, width, height } = box;
  const [center, arm] = [`M${x + width / 2} ${y + height / 2}`, Math.min(5, width / 2 - 2.5, height / 2 - 3)];
  const symbol = {
    commit_marker: `${center}m${-arm} 0l${0.7 * arm} ${0.8 * arm}l${1.3 * arm} ${-1.6 * arm}`,
    abort_marker: `${center}m${-arm} ${-arm}l${2 * arm} ${2 * arm}m0 ${-2 * arm}l${-2 * arm} ${2 * arm}`,
    aborted: `M${x + 1} ${y + height - 1}L${x + width - 1} ${y + 1}`,
    open: undefined,
  }[txn];
  return (
    <g
      class={`txn ${isMarker(txn) ? "txn-marker" : `txn-${txn}`} ${isHighlighted ? "txn-highlighted" : ""}`}
      data-word={isMarker(txn) ? "Transaction marker" : undefined}
    >
      <rect x={x + 0.5} y={y + 0.5} width={Math.max(0, width - 1)} height={height - 1} />
      {symbol && <path d={symbol} />}
    </g>
  );
}

/** The last stable offset. */
export const LsoLine = ({ x, top, bottom }: { x: number; top: number; bottom: number }) => (
  <path class="lso" data-word="Last stable offset (LSO)" d={`M${x} ${top}V${bottom}`} />
);
