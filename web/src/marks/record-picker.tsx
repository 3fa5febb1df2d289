import { useContext } from "preact/hooks";
import type { Cell } from "../contract";
import { SelectionContext } from "./drawing";
import type { Box } from "./geometry";

interface RecordPickerProps {
  /** The cells that are drawn, in offset order. */
  cells: Cell[];
  boxOf: (offset: number) => Box;
}

/**
 * Lets a click on a cell select its record, and outlines the selected one. One element covers all cells, because a
 * large cluster has hundreds. With the keyboard, a record is selected from its partition's details.
 */
export function RecordPicker({ cells, boxOf }: RecordPickerProps) {
  const selected = useContext(SelectionContext);
  const records = cells.filter(({ rec }) => rec !== null);
  const [first, last] = [records.at(0), records.at(-1)].map((cell) => cell && boxOf(cell.offset));
  if (!selected || !first || !last) return null;
  const pick = (event: MouseEvent) => {
    const x = first.x + event.clientX - (event.currentTarget as Element).getBoundingClientRect().left;
    const cell = records.find(({ offset }) => boxOf(offset).x <= x && x <= boxOf(offset).x + first.width + 2);
    if (!cell) return;
    event.stopPropagation();
    selected.value = `rec:${cell.rec}`;
  };
  const current = records.find(({ rec }) => selected.value === `rec:${rec}`);
  return (
    <>
      <rect class="records" {...first} width={last.x + last.width - first.x} onClick={pick} />
      {current && <rect class="picked-record" {...boxOf(current.offset)} />}
    </>
  );
}
