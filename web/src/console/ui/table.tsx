import type { SortingColumn } from "@tanstack/table-core";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { queryParam, setQuery } from "../router";
import { useTableModel, type Column } from "./table-model";
import { ROW_HEIGHT_PX, useVirtualRows } from "./virtual-rows";

export type { Column };

const ARIA_SORT = { asc: "ascending", desc: "descending" } as const;
const MIN_FLEXIBLE_WIDTH_PX = 140;
/** A table that shares the window's height with other content does not shrink below this many rows. */
const MIN_VISIBLE_ROWS = 6;

interface TableProps<Row> {
  /** The accessible name. */
  name: string;
  rows: readonly Row[];
  columns: Column<Row>[];
  rowKey(row: Row): string | number;
  /** The name of the column to sort by initially, with a leading `-` for descending order. */
  sort?: string;
  /** The query parameter that keeps the sort order. Without one, the order is lost on reload. */
  sortParam?: string;
  /** Shown if there are no rows. */
  empty?: ComponentChildren;
  /** Handles a click on a row. For keyboard users, a cell must have a link or button with the same effect. */
  onRowClick?(row: Row): void;
  isSelected?(row: Row): boolean;
}

/** A sortable table that renders only the rows in view. */
export function Table<Row>(props: TableProps<Row>) {
  const { name, columns, rowKey, sortParam, onRowClick, isSelected } = props;
  const [localSort, setLocalSort] = useState("");
  const sort = (sortParam ? queryParam(sortParam) : localSort) || (props.sort ?? "");
  const { scroller, start, end } = useVirtualRows(props.rows.length);
  const setSort = (next: string) => {
    if (sortParam) setQuery({ [sortParam]: next });
    else setLocalSort(next);
    scroller.current?.scrollTo({ top: 0 });
  };
  const model = useTableModel(props.rows, columns, sort, setSort);
  const { rows } = model.getRowModel();
  const minWidth = `${columns.reduce((sum, { width }) => sum + (width ?? MIN_FLEXIBLE_WIDTH_PX), 0)}px`;
  const minHeight = `${(Math.min(rows.length || 2, MIN_VISIBLE_ROWS) + 1) * ROW_HEIGHT_PX + 2}px`;
  return (
    <div class="data-table" ref={scroller} tabindex={0} style={{ minHeight }}>
      <table aria-label={name} aria-rowcount={rows.length + 1} style={{ minWidth }}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column, index) => (
              <Heading column={column} sorting={model.getAllColumns()[index]} />
            ))}
          </tr>
        </thead>
        <tbody class={onRowClick && "clickable"}>
          <Spacer rows={start} />
          {rows.slice(start, end).map(({ original: row }, index) => (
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

function Heading<Row>({ column, sorting }: { column: Column<Row>; sorting?: SortingColumn<Row> }) {
  const { name, width, isNumeric, hint } = column;
  const order = sorting?.getIsSorted();
  return (
    <th
      class={isNumeric ? "numeric" : undefined}
      aria-sort={order ? ARIA_SORT[order] : undefined}
      title={hint}
      style={{ width: width && `${width}px` }}
    >
      {sorting?.getCanSort() ? (
        <button type="button" onClick={() => sorting.toggleSorting()}>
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
