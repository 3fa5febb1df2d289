import { Virtualizer, elementScroll, observeElementOffset, observeElementRect } from "@tanstack/virtual-core";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

/** The height of a table's row, unless it is stacked. It must match `table.css`. */
export const ROW_HEIGHT_PX = 36;
/** The height of each line of a stacked row, and of that row's padding. They must match `table.css`. */
export const LINE_HEIGHT_PX = 32;
export const STACK_PADDING_PX = 12;
/** The height of the details below an expanded row. */
export const DETAILS_HEIGHT_PX = 340;

/** Smaller tables are rendered in full, so that the browser's search and screen readers see every row. */
const MAX_UNVIRTUALIZED_ROWS = 100;

/**
 * Returns the half-open range of rows to render, and the ref for the element that scrolls them. `expanded` is the
 * index of the row that shows its details, or -1.
 */
export function useVirtualRows(count: number, expanded: number, rowHeight_px: number) {
  const scroller = useRef<HTMLDivElement>(null);
  const [, rerender] = useState({});
  const options = {
    count,
    overscan: 12,
    estimateSize: (index: number) => rowHeight_px + (index === expanded ? DETAILS_HEIGHT_PX : 0),
    getScrollElement: () => scroller.current,
    onChange: () => rerender({}),
    scrollToFn: elementScroll,
    observeElementOffset,
    observeElementRect,
  };
  const [virtualizer] = useState(() => new Virtualizer<HTMLDivElement, Element>(options));
  virtualizer.setOptions(options);
  // TanStack Virtual has no Preact adapter. Its other adapters call these two methods in the same way.
  useLayoutEffect(() => virtualizer._didMount(), []);
  useLayoutEffect(() => virtualizer._willUpdate());
  useLayoutEffect(() => virtualizer.measure(), [expanded, rowHeight_px]);
  if (count <= MAX_UNVIRTUALIZED_ROWS) return { scroller, start: 0, end: count };
  const items = virtualizer.getVirtualItems();
  return { scroller, start: items[0]?.index ?? 0, end: (items.at(-1)?.index ?? 0) + 1 };
}
