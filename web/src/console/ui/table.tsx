import type { Column_RowSorting, RowData } from "@tanstack/table-core";
import { Fragment, type ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { queryParam, setQuery } from "../router";
import { SelectField } from "./fields";
import { isNarrow } from "./narrow";
import { useTableModel, type Column, type Features } from "./table-model";
import { DETAILS_HEIGHT_PX, LINE_HEIGHT_PX, ROW_HEIGHT_PX, STACK_PADDING_PX, useVirtualRows } from "./virtual-rows";

export type { Column };

const ARIA_SORT = { asc: "ascending", desc: "descending" } as const;
const MIN_FLEXIBLE_WIDTH_PX = 140;
/** On a phone, a table that needs more width than this has one line per cell. */
const MAX_PHONE_WIDTH_PX = 400;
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
  /**
   * Lets a click expand a row, and returns what is shown below it. While the table has the focus, the up and down arrow
   * keys expand the previous and the next row, and Escape collapses it.
   */
  details?(row: Row): ComponentChildren;
}

/** A sortable table that renders only the rows in view. */
export function Table<Row extends RowData>(props: TableProps<Row>) {
  const { name, rowKey, sortParam, isSelected, details } = props;
  const [localSort, setLocalSort] = useState("");
  const sort = (sortParam ? queryParam(sortParam) : localSort) || (props.sort ?? "");
  const sortedBy = sort.replace(/^-/, "");

  const columns = useMemo(
    () => props.columns.filter(({ name, isSecondary }) => !(isSecondary && isNarrow.value) || name === sortedBy),
    [props.columns, isNarrow.value, sortedBy],
  );
  const minWidth_px = columns.reduce((sum, { width }) => sum + (width ?? MIN_FLEXIBLE_WIDTH_PX), 0);
  const isStacked = isNarrow.value && minWidth_px > MAX_PHONE_WIDTH_PX && !details;
  const rowHeight_px = isStacked ? columns.length * LINE_HEIGHT_PX + STACK_PADDING_PX : ROW_HEIGHT_PX;

  const [expandedKey, setExpandedKey] = useState<string | number | null>(null);

  const setSort = (next: string) => {
    if (sortParam) setQuery({ [sortParam]: next });
    else setLocalSort(next);
    scroller.current?.scrollTo({ top: 0 });
  };
  const model = useTableModel(props.rows, columns, sort, setSort);
  const { rows } = model.getRowModel();
  const expanded = expandedKey === null ? -1 : rows.findIndex(({ original }) => rowKey(original) === expandedKey);
  const { scroller, start, end } = useVirtualRows(rows.length, expanded, rowHeight_px);

  /** Expands the row at `index`, and scrolls just enough to show it with its details. */
  const expand = (index: number) => {
    const [row, element] = [rows[index], scroller.current];
    if (!row || !element) return;
    setExpandedKey(rowKey(row.original));
    element.focus({ preventScroll: true });

    // The heading covers the first row's height of the view.
    const top_px = index * ROW_HEIGHT_PX;
    const lowest_px = top_px + 2 * ROW_HEIGHT_PX + DETAILS_HEIGHT_PX;
    requestAnimationFrame(() => {
      element.scrollTop = Math.min(top_px, Math.max(element.scrollTop, lowest_px - element.clientHeight));
      element.scrollIntoView({ block: "nearest" });
    });
  };
  const onRowClick = (row: Row, index: number) => {
    if (!details) props.onRowClick?.(row);
    else if (index === expanded) setExpandedKey(null);
    else expand(index);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === "Escape" && expanded >= 0) {
      setExpandedKey(null);
      scroller.current?.focus({ preventScroll: true });
    }

    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || event.target !== event.currentTarget) return;
    event.preventDefault();
    expand(expanded >= 0 ? expanded + step : Math.round((scroller.current?.scrollTop ?? 0) / ROW_HEIGHT_PX));
  };
  const heightOf = (from: number, to: number) =>
    (to - from) * rowHeight_px + (expanded >= from && expanded < to ? DETAILS_HEIGHT_PX : 0);
  const content_px = rows.length > 0 ? rows.length * rowHeight_px : 2 * ROW_HEIGHT_PX;
  const visible_px = Math.min(content_px, MIN_VISIBLE_ROWS * ROW_HEIGHT_PX) + (isStacked ? 0 : ROW_HEIGHT_PX);
  const minHeight = `${Math.max(visible_px, expanded >= 0 ? 2 * ROW_HEIGHT_PX + DETAILS_HEIGHT_PX : 0) + 2}px`;
  const table = (
    <div class="data-table" ref={scroller} tabindex={0} style={{ minHeight }} onKeyDown={details && onKeyDown}>
      <table
        aria-label={name}
        aria-rowcount={rows.length + 1}
        class={isStacked ? "stacked" : undefined}
        style={isStacked ? undefined : { minWidth: `${minWidth_px}px` }}
      >
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column, index) => (
              <Heading column={column} sorting={model.getAllColumns()[index]} />
            ))}
          </tr>
        </thead>
        <tbody class={(details ?? props.onRowClick) && "clickable"}>
          <Spacer height_px={heightOf(0, start)} />
          {rows.slice(start, end).map(({ original: row }, index) => (
            <Fragment key={rowKey(row)}>
              <tr
                aria-rowindex={start + index + 2}
                aria-current={start + index === expanded || isSelected?.(row) || undefined}
                onClick={({ target }) =>
                  (target as Element).closest("a, button, input") || onRowClick(row, start + index)
                }
              >
                {columns.map((column) => (
                  <Cell
                    content={column.cell(row)}
                    isNumeric={column.isNumeric}
                    label={isStacked ? column.name : undefined}
                  />
                ))}
              </tr>
              {start + index === expanded && (
                <tr class="details">
                  <td colspan={columns.length}>
                    <div style={{ height: `${DETAILS_HEIGHT_PX}px` }}>{details?.(row)}</div>
                  </td>
                </tr>
              )}
            </Fragment>
          ))}
          <Spacer height_px={heightOf(end, rows.length)} />
        </tbody>
      </table>
      {rows.length === 0 && <div class="no-rows">{props.empty ?? "None."}</div>}
    </div>
  );
  return (
    <>
      {isNarrow.value && sortParam && rows.length > 1 && (
        <SortMenu columns={props.columns} sort={sort} setSort={setSort} />
      )}
      {table}
    </>
  );
}

/** Sorts a table on a phone, which hides some headings or all of them. */
function SortMenu<Row>(props: { columns: Column<Row>[]; sort: string; setSort: (sort: string) => void }) {
  const { columns, sort, setSort } = props;
  const orders = columns
    .filter((column) => "sortBy" in column)
    .flatMap(({ name }) => [[name, `${name}, ascending`] as const, [`-${name}`, `${name}, descending`] as const]);
  const options = sort ? orders : [["", "Default"] as const, ...orders];
  return <SelectField<string> label="Sort by" options={options} value={sort} onChange={setSort} />;
}

function Heading<Row extends RowData>({
  column,
  sorting,
}: {
  column: Column<Row>;
  sorting?: Column_RowSorting<Features, Row>;
}) {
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

/** `label` is the column's name, for a cell of a stacked row. */
function Cell({ content, isNumeric, label }: { content: ComponentChildren; isNumeric?: boolean; label?: string }) {
  return (
    <td
      class={isNumeric ? "numeric" : undefined}
      title={typeof content === "string" ? content : undefined}
      data-label={label}
    >
      {content}
    </td>
  );
}

function Spacer({ height_px }: { height_px: number }) {
  return height_px > 0 ? <tr aria-hidden="true" style={{ height: `${height_px}px` }} /> : null;
}
