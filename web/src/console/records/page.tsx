import { useEffect, useRef, useState } from "preact/hooks";
import { sentence } from "../api/client";
import type { RecordView, Topic } from "../api/schema";
import { useSession } from "../api/session";
import { queryParam } from "../router";
import { ChangeButton } from "../ui/change";
import { openDialog } from "../ui/dialog";
import { QueryCheckbox } from "../ui/fields";
import { Empty, NotFound } from "../ui/page";
import { Table } from "../ui/table";
import { columnsOf } from "./columns";
import { ExportDialog } from "./export";
import { formatsFromUrl } from "./formats";
import { ProduceDialog } from "./produce";
import { ScanProgress } from "./progress";
import { RecordDetails } from "./record";
import { ResendDialog } from "./resend";
import { useScan, type Scan } from "./scan";
import { SearchForm, requestFromUrl } from "./search";
import { SyntaxDialog } from "./syntax";
import { ViewOptions } from "./view-options";
import "./records.css";

/** A topic's records or, if `path` is a partition and an offset, one of them. `current` is the polled topic. */
export default function Records({ topic, path, current }: { topic: string; path: string[]; current?: Topic }) {
  const { records_restriction } = useSession();
  const [partition, offset] = path;
  if (records_restriction)
    return (
      <Empty title="Records are hidden">
        <p>{sentence(records_restriction)}</p>
      </Empty>
    );
  if (partition === undefined) return <Browser topic={topic} current={current} />;
  return offset && path.length === 2 ? (
    <RecordDetails topic={topic} partition={partition} offset={offset} />
  ) : (
    <NotFound />
  );
}

function Browser({ topic, current }: { topic: string; current?: Topic }) {
  const request = requestFromUrl(topic);
  const scan = useScan(request);
  useRenewal(scan, current);
  const isTail = request.mode === "tail";
  const [hasOptions, setOptions] = useState(["key_format", "value_format", "columns"].some(queryParam));
  const { filter, ignore_case, read_uncommitted } = request;
  const selection = { topic, ranges: scan.ranges, filter, ignore_case, read_uncommitted, ...formatsFromUrl() };
  // A partition that has failed may be missing from the ranges. They also include a key's earlier records.
  const canResend = !isTail && !request.latest_per_key && scan.matches > 0 && scan.progress?.failures.length === 0;
  const noRecords = request.latest_per_key
    ? "No records found. “Latest per key” leaves out records without a key."
    : "No records found.";

  return (
    <>
      <div class="record-controls">
        <SearchForm onRepeat={scan.restart} />
        <button type="button" class="button" onClick={() => openDialog(<ExportDialog request={request} />)}>
          Export
        </button>
        <ChangeButton dialog={<ResendDialog selection={selection} />} isDisabled={!canResend}>
          Send again
        </ChangeButton>
        <ChangeButton dialog={<ProduceDialog topic={topic} onProduced={() => isTail || scan.restart()} />}>
          Produce
        </ChangeButton>
      </div>
      {hasOptions && <ViewOptions />}
      <div class="record-summary">
        <ScanProgress scan={scan} isTail={isTail} />
        <div class="toolbar">
          <QueryCheckbox label="Ignore case" param="ignore_case" />
          <span title="Include the records of aborted and open transactions">
            <QueryCheckbox label="Uncommitted" param="uncommitted" />
          </span>
          <button type="button" class="link" aria-expanded={hasOptions} onClick={() => setOptions(!hasOptions)}>
            Formats and columns
          </button>
          <button type="button" class="link" onClick={() => openDialog(<SyntaxDialog />)}>
            Filter syntax
          </button>
        </div>
      </div>
      <Table
        name="Records"
        rows={scan.records}
        columns={columnsOf(topic, request.columns ?? [], scan.records)}
        rowKey={({ partition, offset }) => `${partition}/${offset}`}
        details={({ partition, offset }) => <RecordDetails topic={topic} partition={partition} offset={offset} />}
        empty={scan.isRunning ? "Waiting for records…" : scan.error ? "No results." : noRecords}
      />
    </>
  );
}

/** Repeats the scan once it shows a record that no longer exists, whoever has deleted that record or its topic. */
function useRenewal(scan: Scan, topic: Topic | undefined) {
  const starts = new Map(topic?.partitions.map((it) => [it.partition, BigInt(it.log_start_offset ?? 0)]));
  const isDeleted = ({ partition, offset }: RecordView) => BigInt(offset) < (starts.get(partition) ?? 0n);
  const showsDeleted = scan.records.some(isDeleted);
  const knownId = useRef(topic?.id);

  useEffect(() => {
    const isRecreated = Boolean(knownId.current && topic?.id) && knownId.current !== topic?.id;
    knownId.current = topic?.id ?? knownId.current;
    if (showsDeleted || isRecreated) scan.restart();
  }, [showsDeleted, topic?.id]);
}
