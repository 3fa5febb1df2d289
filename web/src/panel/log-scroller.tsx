// A drawing has room only for a few cells of each log, and aligns other marks with them. Dragging the cells therefore
// opens the whole log in a popover, which follows the drag.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { partitionsOf, replicaLogOf, type ReplicaLog } from "../cluster/entities";
import type { Id, State } from "../contract";
import { IconButton } from "../controls/icon";
import { clamp, type Point } from "../marks/geometry";
import { NUMBERS_HEIGHT, Strip } from "../marks/strip";
import type { RunReader } from "../simulation/run-reader";
import { number } from "../text/format";
import { nameOf } from "../text/names";
import { useLogCells } from "./log-cells";
import "./log-scroller.css";

const [PITCH, CELL_HEIGHT, MAX_CELLS] = [44, 34, 12];
/** The room at the left for the mark of earlier records. */
const INSET = 8;
/** The width of the window that is not available to cells. */
const MARGINS = 64;
/** A shorter movement is a click. */
const MIN_DRAG = 6;

interface Scroll {
  id: Id;
  run: RunReader;
  /** Where the drag began, in the window. */
  origin: Point;
  /** The distance from the end of the log, in px. */
  back: number;
}

interface LogScrollerProps {
  state: State;
  /** Returns the run at the moment of `state`. It is called when a drag begins. */
  inspect(): RunReader | null;
}

/** Makes the logs inside its parent element draggable. */
export function LogScroller({ state, inspect }: LogScrollerProps) {
  const ref = useRef<HTMLDivElement>(null);
  const [scroll, setScroll] = useState<Scroll | null>(null);
  const log = scroll && replicaLogOf(state, scroll.id);
  const slots = Math.min(MAX_CELLS, Math.floor(((scroll ? innerWidth : 0) - MARGINS) / PITCH));
  const maxBack = log ? Math.max(0, endOf(log) - log.replica.start - slots) * PITCH : Infinity;
  const scrollBy = (px: number) => setScroll((it) => it && { ...it, back: clamp(it.back + px, 0, maxBack) });
  useDrag(ref, scrollBy, (cell, origin) => {
    const id = cell.closest<SVGElement>(".pick")?.dataset.id;
    const run = id && replicaLogOf(state, id) && inspect();
    if (!run) return;
    run.pause();
    setScroll({ id, run, origin, back: 0 });
  });
  useLayoutEffect(() => {
    const popover = ref.current;
    if (!popover || !scroll || !log) return void (scroll && popover?.hidePopover());
    popover.showPopover();
    const { offsetWidth: width, offsetHeight: height } = popover;
    popover.style.left = `${clamp(scroll.origin.x - width / 2, INSET, innerWidth - width - INSET)}px`;
    popover.style.top = `${clamp(scroll.origin.y - height / 2, INSET, innerHeight - height - INSET)}px`;
  }, [scroll?.origin, !log]);
  return (
    <div
      ref={ref}
      class="menu log-scroller"
      popover="auto"
      role="dialog"
      aria-label="Whole log"
      onToggle={({ newState }) => newState === "closed" && setScroll(null)}
      onWheel={(event) => {
        event.preventDefault();
        scrollBy(-event.deltaX - event.deltaY);
      }}
    >
      {scroll && log && (
        <LogWindow
          name={isOnlyLog(state) ? "The log" : nameOf(log.id)}
          {...{ log, slots, scrollBy }}
          {...scroll}
          onClose={() => ref.current?.hidePopover()}
        />
      )}
    </div>
  );
}

/** The guide's first figures have a single log, and come before the terms in a replica's name. */
const isOnlyLog = (state: State) => partitionsOf(state).flatMap(({ partition }) => partition.replicas).length === 1;

const endOf = ({ replica }: ReplicaLog) => replica.leo ?? 0;

interface LogWindowProps extends Scroll {
  name: string;
  log: ReplicaLog;
  slots: number;
  scrollBy(px: number): void;
  onClose(): void;
}

function LogWindow({ name, log, run, back, slots, scrollBy, onClose }: LogWindowProps) {
  const [{ partition, replica }, end] = [log, endOf(log)];
  const lastFirst = Math.max(replica.start, end - slots);
  const first = Math.max(replica.start, lastFirst - Math.round(back / PITCH));
  // Also load the neighbors of the visible cells, so that a drag rarely has to wait.
  const {
    cells = replica.tail,
    from = 0,
    to = 0,
  } = useLogCells(run, log, { from: first - slots, to: first + 2 * slots }) ?? {};
  const isGap = (offset: number) => from <= offset && offset < to && !cells.some((cell) => cell.offset === offset);
  return (
    <>
      <header>
        <p>
          <b>{name}</b>, offsets {number(replica.start)} to {number(end - 1)}
        </p>
        <IconButton name="Close" onClick={onClose} />
      </header>
      <svg class="drawing" aria-hidden="true" width={INSET + slots * PITCH} height={NUMBERS_HEIGHT + CELL_HEIGHT + 4}>
        <Strip
          x={INSET}
          y={NUMBERS_HEIGHT + CELL_HEIGHT / 2 + 2}
          pitch={PITCH}
          height={CELL_HEIGHT}
          {...{ first, cells, isGap }}
          start={replica.start}
          end={Math.min(end, first + slots)}
          hw={partition.hw}
          isLeader={partition.leader === replica.id}
          isNumbered
        />
      </svg>
      <span class="slider">
        <input
          type="range"
          aria-label="First offset shown"
          min={replica.start}
          max={lastFirst}
          value={first}
          onInput={({ currentTarget }) => scrollBy((lastFirst - currentTarget.valueAsNumber) * PITCH - back)}
        />
      </span>
    </>
  );
}

/** Reports horizontal drags that begin on a cell, either inside `popover` or elsewhere in its parent. */
function useDrag(
  popover: { current: HTMLElement | null },
  onMove: (px: number) => void,
  onBeginOutside: (cell: Element, at: Point) => void,
) {
  const handlers = useRef({ onMove, onBeginOutside });
  handlers.current = { onMove, onBeginOutside };
  useEffect(() => {
    const [element, parent] = [popover.current, popover.current?.parentElement];
    if (!element || !parent) return;
    let press: (Point & { cell: Element }) | null = null;
    const down = ({ target, clientX: x, clientY: y }: PointerEvent) => {
      const cell = (target as Element).closest(".cell");
      press = cell && { cell, x, y };
    };
    const move = ({ pointerId, buttons, clientX: x }: PointerEvent) => {
      if (buttons !== 1) press = null;
      if (!press) return;
      if (!element.hasPointerCapture(pointerId)) {
        if (Math.abs(x - press.x) < MIN_DRAG) return;
        if (!element.contains(press.cell)) handlers.current.onBeginOutside(press.cell, { ...press });
        // With the capture, the release neither selects a record nor dismisses the popover.
        element.setPointerCapture(pointerId);
      }
      handlers.current.onMove(x - press.x);
      press.x = x;
    };
    const listening = new AbortController();
    parent.addEventListener("pointerdown", down, listening);
    addEventListener("pointermove", move, listening);
    return () => listening.abort();
  }, []);
}
