// What consumer groups have computed from their records, beside the correct result.

import type { Group, GroupResult, ResultKind, ResultRow, State } from "../contract";
import { KeyName } from "../marks/key";
import { number } from "../text/format";
import "./results.css";

/** Shows the result of each group that has one. It needs no player. */
export function ConsumerResults({ state, highlight }: { state: State; highlight?: string | null }) {
  const results = state.groups.flatMap((group) =>
    group.result ? (
      <Result key={group.id} group={group} result={group.result} isHighlighted={highlight === `group:${group.id}`} />
    ) : (
      []
    ),
  );
  return results.length > 0 ? <div class="consumer-results">{results}</div> : null;
}

interface ResultProps {
  group: Group;
  result: GroupResult;
  isHighlighted: boolean;
}

function Result({ group, result, isHighlighted }: ResultProps) {
  const { kind, rows, has_aborted_records: hasAborted } = result;
  const title = `${group.id}’s ${kind}`;
  // A group that has never run has no result to judge.
  const hasStarted = group.members.length > 0 || group.processed > 0;
  return (
    <div class={`consumer-result is-${kind}`} role="group" aria-label={title} data-kind="consumer">
      <b class={isHighlighted ? "now" : undefined}>{title}</b>
      {hasStarted && rows.length > 0 ? (
        rows.map((row) => <Row key={row.key} row={row} kind={kind} hasAborted={hasAborted} />)
      ) : (
        <span class="result-row is-empty">{hasStarted ? "empty" : "not started"}</span>
      )}
    </div>
  );
}

const format = (entry: ResultRow["actual"]) => (typeof entry === "number" ? number(entry) : (entry ?? "deleted"));

function Row({
  row: { key, actual, expected },
  kind,
  hasAborted,
}: {
  row: ResultRow;
  kind: ResultKind;
  hasAborted: boolean;
}) {
  const isWrong = actual !== expected;
  const verdict = hasAborted ? "has read aborted records" : kind === "total" ? "✓ correct" : "✓";
  return (
    <span class={`result-row ${isWrong ? "is-wrong" : actual === null ? "is-empty" : ""}`}>
      {kind !== "total" && <KeyName name={key} />} <b>{actual === null && isWrong ? "missing" : format(actual)}</b>{" "}
      <span class="verdict">{isWrong ? `✗ should be ${format(expected)}` : verdict}</span>
    </span>
  );
}
