import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { queryParam, setQuery } from "../router";
import { ROW_HEIGHT_PX, useVirtualRows } from "./virtual-rows";

const COLLATOR = new Intl.Collator("en", { numeric: true });
const MIN_FLEXIBLE_WIDTH_PX = 140;
/** A table that shares the window's height with other content does not shrink below this many rows. */
const MIN_VISIBLE_ROWS = 6;

type SortValue = string | number | bigint | null | undefined;

/** A column of a `Table`. Cells have one line, and are truncated if they do not fit. */
export interface Column<Row> {
  name: string;
  cell(row: Row): ComponentChildren;
  /** Makes the column sortable. Unknown values sort last in both directions. */
  sortBy?(row: Row): SortValue;
  /** In pixels. Columns without a width share the remaining space. */
  width?: number;
  /** Aligns the column right, and sorts it in descending order first. */
  isNumeric?: boolean;
  /** Explains the column in a tooltip. */
  hint?: string;
}

interface TableProps<Row> {
  /** The accessible name. */
  name: string;
  rows: readonly Row[];
  columns: Column<Row>[];
  rowKey(row: Row): string | number;
  /** The name of the column to sort by at first, with a leading `-` for descending order. */
  sort?: string;
  /** The query parameter that keeps the sort order. Without one, the order is lost on reload. */
  sortParam?: string;
  /** Shown if there are no rows. */
  empty?: ComponentChildren;
  /** A shortcut for the mouse. For the keyboard, a cell must have a link or button with the same effect. */
  onRowClick?(row: Row): void;
  isSelected?(row: Row): boolean;
}

/** A sortable table that renders only the rows in view. */
export function Table<Row>(props: TableProps<Row>) {
  const { name, columns, rowKey, sortParam, onRowClick, isSelected } = props;
  const [localSort, setLocalSort] = useState("");
  const sort = (sortParam ? queryParam(sortParam) : localSort) || (props.sort ?? "");
  const rows = useMemo(() => sorted(props.rows, columns, sort), [props.rows, columns, sort]);
  const { scroller, start, end } = useVirtualRows(rows.length);
  const setSort = (next: string) => {
    if (sortParam) setQuery({ [sortParam]: next });
    else setLocalSort(next);
    scroller.current?.scrollTo({ top: 0 });
  };
  const minWidth = `${columns.reduce((sum, { width }) => sum + (width ?? MIN_FLEXIBLE_WIDTH_PX), 0)}px`;
  const minHeight = `${(Math.min(rows.length || 2, MIN_VISIBLE_ROWS) + 1) * ROW_HEIGHT_PX + 2}px`;
  return (
    <div class="data-table" ref={scroller} tabindex={0} style={{ minHeight }}>
      <table aria-label={name} aria-rowcount={rows.length + 1} style={{ minWidth }}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <Heading column={column} sort={sort} setSort={setSort} />
            ))}
          </tr>
        </thead>
        <tbody class={onRowClick && "clickable"}>
          <Spacer rows={start} />
          {rows.slice(start, end).map((row, index) => (
            <tr
              key={rowKey(row)}
              aria-rowindex={start + index + 2}
              aria-current={isSelected?.(row) || undefined}
              onClick={({ target }) => (target as Element).closest("a, button, input") || onRowClick?.(row)}
            >
              {columns.map((column) => (
                <Cell content={column.cell(row)} isNumeric={column.isNumeric} />
              ))}
            </tr>
          ))}
          <Spacer rows={rows.length - end} />
        </tbody>
      </table>
      {rows.length === 0 && <div class="no-rows">{props.empty ?? "None."}</div>}
    </div>
  );
}

function Heading<Row>({ column, sort, setSort }: { column: Column<Row>; sort: string; setSort(sort: string): void }) {
  const { name, width, isNumeric, sortBy, hint } = column;
  const order = sort === name ? "ascending" : sort === `-${name}` ? "descending" : undefined;
  const next = (order ? order === "ascending" : isNumeric) ? `-${name}` : name;
  return (
    <th
      class={isNumeric ? "numeric" : undefined}
      aria-sort={order}
      title={hint}
      style={{ width: width && `${width}px` }}
    >
      {sortBy ? (
        <button type="button" onClick={() => setSort(next)}>
          {name}
        </button>
      ) : (
        name
      )}
    </th>
  );
}

function Cell({ content, isNumeric }: { content: ComponentChildren; isNumeric?: boolean }) {
  return (
    <td class={isNumeric ? "numeric" : undefined} title={typeof content === "string" ? content : undefined}>
      {content}
    </td>
  );
}

function Spacer({ rows }: { rows: number }) {
  return rows > 0 ? <tr aria-hidden="true" style={{ height: `${rows * ROW_HEIGHT_PX}px` }} /> : null;
}

function sorted<Row>(rows: readonly Row[], columns: Column<Row>[], sort: string): readonly Row[] {
  const sortBy = columns.find(({ name }) => name === sort.replace(/^-/, ""))?.sortBy;
  if (!sortBy) return rows;
  const direction = sort.startsWith("-") ? -1 : 1;
  return rows.toSorted((first, second) => {
    const [a, b] = [sortBy(first), sortBy(second)];
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    if (typeof a === "string" && typeof b === "string") return direction * COLLATOR.compare(a, b);
    return direction * (Number(a > b) - Number(a < b));
  });
}
