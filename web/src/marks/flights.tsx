import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import type { Event } from "../contract";
import { isMotionReduced } from "../shell/preferences";
import { messageOfEvent } from "../simulation/message-id";
import { isSlowMotion, type Passed } from "../simulation/view";
import { SelectionContext } from "./drawing";
import { keyClass } from "./key";

export interface Flight {
  /** An SVG path. */
  path: string;
  /**
   * What moves along the path: untracked records (`record`, the default), a fetch (`request`), the tracked record
   * (`highlight`), or the response to the tracked record (`response`). A response follows the path in reverse.
   */
  appearance?: "record" | "request" | "highlight" | "response";
  /** The key of the tracked record, which need not be among the first of its batch. */
  key?: string | null;
  delay_ms?: number;
}

export const FLIGHT_MS = 600;
export const FLIGHT_EASING = "cubic-bezier(.45, 0, .35, 1)";
const RESPONSE_MS = 900;
/** Below real time, untracked records move this many times slower. */
const SLOWDOWN = 2.5;
const MAX_UNTRACKED_FLIGHTS = 24;
/** When playback advances by a long time at once, only events this close to the latest one are animated. */
const RECENT_US = 400_000;
const SIGNS = { request: "M-3 0a3 3 0 0 0 6 0 3 3 0 0 0-6 0", response: "m-5 0 3.5 3.5L5-4" };

/**
 * Calls `route` for each new event, and animates the `Flight` that it returns, if any. Render this component last so
 * that it is on top. In slow motion, `Messages` draws the messages instead.
 */
export function Flights({ view, route }: { view: Passed; route: (event: Event) => Flight | null | undefined }) {
  const ref = useRef<SVGGElement>(null);
  const selected = useContext(SelectionContext);
  useLayoutEffect(() => {
    const layer = ref.current;
    if (!layer || view.isJump) return layer?.replaceChildren();
    const since_us = (view.events.at(-1)?.t_us ?? 0) - RECENT_US;
    for (const event of view.events.filter(({ t_us }) => t_us >= since_us)) {
      const message = messageOfEvent(event);
      const flight = message && isSlowMotion(view) ? null : route(event);
      const mark = flight && launch(layer, flight, keysOf(event, flight), (view.speed || 1) < 1 ? SLOWDOWN : 1);
      // A `request` flight anticipates a follower's next fetch, which may not have been sent yet.
      if (mark && message && selected && flight.appearance !== "request")
        makeClickable(mark, () => (selected.value = message));
    }
  }, [view.events, view.isJump]);
  return <g ref={ref} aria-hidden="true" />;
}

/** Returns the key of each square that a flight draws. */
const keysOf = ({ keys = [null] }: Event, { appearance, key = keys[0] ?? null }: Flight) =>
  appearance === "highlight" ? [key] : keys;

/** Animates one square per key in `layer`, unless the layer is full. */
export function launch(layer: SVGGElement, flight: Flight, keys: (string | null)[], slowdown = 1) {
  const { path, appearance = "record", delay_ms = 0 } = flight;
  if (appearance === "highlight" || appearance === "response") layer.querySelector(".tracked, .response")?.remove();
  else if (layer.childElementCount >= MAX_UNTRACKED_FLIGHTS || isMotionReduced.value) return;
  const mark = append(layer, "g", { class: `flight ${appearance === "highlight" ? "tracked" : appearance}` });
  if (appearance === "request" || appearance === "response") append(mark, "path", { d: SIGNS[appearance] });
  else
    keys.forEach((key, index) => {
      const d = appearance === "record" ? `M${(index - keys.length / 2) * 11} -5h10v10h-10z` : "M-7.5-7.5h15v15h-15z";
      append(mark, "path", { class: `token ${keyClass(key)}`, d });
    });
  const [from, to] = appearance === "response" ? ["100%", "0%"] : ["0%", "100%"];
  Object.assign(mark.style, { offsetPath: `path("${path}")`, offsetDistance: to, opacity: 0 });
  const frames = isMotionReduced.value ? { opacity: [0, 1, 0] } : { opacity: [1, 1], offsetDistance: [from, to] };
  const scale = appearance === "record" ? slowdown : 1;
  const timing = {
    duration: appearance === "response" ? RESPONSE_MS : FLIGHT_MS * scale,
    delay: delay_ms * scale,
    easing: FLIGHT_EASING,
  };
  mark.animate(frames, timing).onfinish = () => mark.remove();
  return mark;
}

function makeClickable(mark: SVGElement, onPress: () => void) {
  append(mark, "circle", { r: "13" });
  mark.onpointerdown = onPress;
}

function append(parent: SVGElement, tag: "g" | "circle" | "path", attributes: Record<string, string>) {
  const element = parent.appendChild(document.createElementNS("http://www.w3.org/2000/svg", tag));
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}
