import type { Signal } from "@preact/signals";
import { createContext, type ComponentChildren } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Id } from "../contract";
import type { Box } from "./geometry";
import { HeightContext } from "./height";
import { kindOf } from "./kind";

/** The selected entity. Without a provider, as in the guide's figures, selection is disabled. */
export const SelectionContext = createContext<Signal<Id | null> | null>(null);

/** Tracks the content width of an element, which is 0 until measured. */
export function useWidth<E extends Element>() {
  const ref = useRef<E>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    // Measure immediately, because the observer takes two frames to report the first width. `Sized` draws nothing until
    // it has a width, so it would miss the animations for events in those frames.
    const { paddingLeft, paddingRight } = getComputedStyle(element);
    setWidth(
      Math.max(
        0,
        Math.floor(element.getBoundingClientRect().width - parseFloat(paddingLeft) - parseFloat(paddingRight)),
      ),
    );
    // Defer the update, because rendering inside the callback would resize the observed element.
    const observer = new ResizeObserver(([entry]) =>
      requestAnimationFrame(() => setWidth(Math.floor(entry?.contentRect.width ?? 0))),
    );
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}

/**
 * Passes the available size to its child. Drawings are laid out for that size, never scaled. `height` comes from
 * `HeightContext`: it is the height of the whole drawing area, or `Infinity` if the area can grow to fit its content.
 */
export function Sized({ children }: { children: (width: number, height: number) => ComponentChildren }) {
  const [ref, width] = useWidth<HTMLDivElement>();
  const height = useContext(HeightContext);
  return (
    <div class="sized" ref={ref}>
      {width > 0 && children(width, height)}
    </div>
  );
}

/** An SVG in pixel coordinates. The arrow keys move between its entities, and Tab leads to an entity's controls. */
export function Drawing({
  width,
  height,
  label,
  children,
}: {
  width: number;
  height: number;
  label: string;
  children: ComponentChildren;
}) {
  const ref = useRef<SVGSVGElement>(null);
  const entities = () => [...(ref.current?.querySelectorAll<SVGElement>(".pick") ?? [])];
  const makeTabStop = (stop: unknown) => {
    for (const entity of entities()) setTabStop(entity, entity === stop);
    // If no entity can be selected, as in the guide's figures, all controls are tab stops.
    for (const control of ref.current?.querySelectorAll(".controls :is(.drawn-button, input)") ?? [])
      setTabStop(control, !stop || control.closest(".controls")?.previousElementSibling === stop);
  };
  useLayoutEffect(() => makeTabStop(ref.current?.querySelector('.pick[tabindex="0"]') ?? entities()[0]));
  const onKeyDown = (event: KeyboardEvent) => {
    const direction = DIRECTIONS[event.key];
    if (!direction || event.altKey || !(event.target as Element).matches(".pick")) return;
    event.preventDefault();
    const next = neighbour(event.target as Element, entities(), direction);
    if (next) makeTabStop(next);
    next?.focus();
  };
  return (
    <svg ref={ref} class="drawing" width={width} height={height} role="group" aria-label={label} onKeyDown={onKeyDown}>
      {children}
    </svg>
  );
}

function setTabStop(element: Element, isStop: boolean) {
  const index = isStop ? "0" : "-1";
  if (element.getAttribute("tabindex") !== index) element.setAttribute("tabindex", index);
}

interface SelectableProps {
  id: Id;
  /** The accessible name, such as "P0 on Broker 3, out of sync, 212 records missing". */
  label: string;
  /** The clickable area, which is outlined while selected. */
  box: Box;
  children?: ComponentChildren;
}

/** A selectable entity. Must not be nested. */
export function Selectable({ id, label, box, children }: SelectableProps) {
  const selected = useContext(SelectionContext);
  if (!selected)
    return (
      <g role="img" aria-label={label} data-kind={kindOf(id)}>
        {children}
      </g>
    );
  const isSelected = selected.value === id;
  const select = () => (selected.value = id);
  return (
    <g
      class="pick"
      role="button"
      tabindex={-1}
      data-id={id}
      data-kind={kindOf(id)}
      aria-label={label}
      aria-current={isSelected}
      onClick={select}
      onKeyDown={({ key }) => key === "Enter" && select()}
    >
      <rect
        class={isSelected ? "picked" : "target"}
        x={box.x + 0.5}
        y={box.y + 0.5}
        width={box.width - 1}
        height={box.height - 1}
        rx={8}
      />
      {children}
    </g>
  );
}

/** Clears the selection and returns the focus to the previously selected entity. */
export function clearSelection(selected: Signal<Id | null>) {
  document.querySelector<SVGElement>('.pick[aria-current="true"]')?.focus();
  selected.value = null;
}

const DIRECTIONS: Record<string, [number, number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/**
 * Returns the nearest entity in a direction. A sideways distance counts three times as much as a distance in that
 * direction.
 */
function neighbour(from: Element, entities: SVGElement[], [dx, dy]: [number, number]): SVGElement | undefined {
  const place = (entity: Element) => {
    const { left, top, height } = entity.getBoundingClientRect();
    return { x: left, y: top + height / 2 };
  };
  const origin = place(from);
  const ahead = entities.flatMap((entity) => {
    const { x, y } = place(entity);
    const along = (x - origin.x) * dx + (y - origin.y) * dy;
    return along > 12 ? [{ entity, distance: along + 3 * Math.abs((x - origin.x) * dy + (y - origin.y) * dx) }] : [];
  });
  return ahead.sort((a, b) => a.distance - b.distance)[0]?.entity;
}
