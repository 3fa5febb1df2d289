import { sentence } from "../api/client";
import type { RecordView } from "../api/schema";
import { useSession } from "../api/session";
import { bytes, integer } from "../format";
import { ChangeButton } from "../ui/change";
import { Dialog, openDialog } from "../ui/dialog";
import { QueryCheckbox } from "../ui/fields";
import { Empty, NotFound } from "../ui/page";
import { Table, type Column } from "../ui/table";
import { ExportDialog } from "./export";
import { recordLink } from "./link";
import { InlinePayload } from "./payload";
import { ProduceDialog } from "./produce";
import { ScanProgress } from "./progress";
import { RecordDetails, timestampOf } from "./record";
import { useScan } from "./scan";
import { SearchForm, requestFromUrl } from "./search";
import { SyntaxDialog } from "./syntax";
import "./records.css";

/** A topic's records or, if `path` is a partition and an offset, one of them. */
export default function Records({ topic, path }: { topic: string; path: string[] }) {
  const { can_read_records, restriction } = useSession();
  const [partition, offset] = path;
  if (!can_read_records)
    return <Empty title="Records are hidden">{restriction && <p>{sentence(restriction)}</p>}</Empty>;
  if (partition === undefined) return <Browser topic={topic} />;
  return offset && path.length === 2 ? (
    <RecordDetails topic={topic} partition={partition} offset={offset} />
  ) : (
    <NotFound />
  );
}

function Browser({ topic }: { topic: string }) {
  const request = requestFromUrl(topic);
  const scan = useScan(request);
  const isTail = request.mode === "tail";
  const show = ({ partition, offset }: RecordView) =>
    openDialog(
      <Dialog title="Record" isWide>
        <div>
          <RecordDetails topic={topic} partition={partition} offset={offset} />
        </div>
      </Dialog>,
    );
  return (
    <>
      <div class="record-controls">
        <SearchForm onRepeat={scan.restart} />
        <button type="button" class="button" onClick={() => openDialog(<ExportDialog request={request} />)}>
          Export
        </button>
        <ChangeButton dialog={<ProduceDialog topic={topic} onProduced={() => isTail || scan.restart()} />}>
          Produce
        </ChangeButton>
      </div>
      <div class="record-summary">
        <ScanProgress scan={scan} isTail={isTail} />
        <div class="toolbar">
          <span title="Include the records of aborted and open transactions">
            <QueryCheckbox label="Uncommitted" param="uncommitted" />
          </span>
          <button type="button" class="link" onClick={() => openDialog(<SyntaxDialog />)}>
            Filter syntax
          </button>
        </div>
      </div>
      <Table
        name="Records"
        rows={scan.records}
        columns={columns(topic, scan.records)}
        rowKey={({ partition, offset }) => `${partition}/${offset}`}
        onRowClick={show}
        empty={scan.isRunning ? "Waiting for records…" : scan.error ? "No results." : "No records found."}
      />
    </>
  );
}

/** Returns a column width that just fits the longest offset (up to 19 digits), leaving more space for the value. */
const offsetWidth = (records: RecordView[]) => 30 + 10 * Math.max(4, ...records.map(({ offset }) => offset.length));

const columns = (topic: string, records: RecordView[]): Column<RecordView>[] => [
  { name: "Timestamp", width: 200, cell: timestampOf, hint: "Local time" },
  { name: "Partition", width: 80, isNumeric: true, cell: ({ partition }) => partition },
  {
    name: "Offset",
    width: offsetWidth(records),
    isNumeric: true,
    cell: ({ partition, offset }) => (
      <a class="link" href={recordLink(topic, partition, offset)}>
        {integer(offset)}
      </a>
    ),
  },
  { name: "Key", width: 150, cell: ({ key }) => <InlinePayload payload={key} /> },
  {
    name: "Value",
    cell: ({ value, transaction }) => (
      <>
        {transaction && transaction !== "committed" && <span class="tag bad">{transaction}</span>}
        <InlinePayload payload={value} absent="tombstone" />
      </>
    ),
  },
  {
    name: "Size",
    width: 100,
    isNumeric: true,
    cell: ({ value }) => bytes(value?.size_bytes),
    hint: "The size of the value",
  },
];
