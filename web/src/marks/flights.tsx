import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import type { Event } from "../contract";
import { isMotionReduced } from "../shell/preferences";
import { messageOfEvent } from "../simulation/message-id";
import { isSlowMotion, type Passed } from "../simulation/view";
import { SelectionContext } from "./drawing";
import { range } from "./geometry";

export interface Flight {
  /** An SVG path. */
  path: string;
  /**
   * What moves along the path: untracked records (`record`, the default), a fetch (`request`), the tracked record
   * (`highlight`), or the response to the tracked record (`response`). A response follows the path in reverse.
   */
  appearance?: "record" | "request" | "highlight" | "response";
  /** The number of records in the batch. */
  count?: number;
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
const MAX_IN_BATCH = 4;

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
      const mark = flight && launch(layer, flight, (view.speed || 1) < 1 ? SLOWDOWN : 1);
      // A `request` flight anticipates a follower's next fetch, which may not have been sent yet.
      if (mark && message && selected && flight.appearance !== "request")
        makeClickable(mark, () => (selected.value = message));
    }
  }, [view.events, view.isJump]);
  return <g ref={ref} aria-hidden="true" />;
}

function launch(
  layer: SVGGElement,
  { path, appearance = "record", count = 1, delay_ms = 0 }: Flight,
  slowdown: number,
) {
  if (appearance === "highlight" || appearance === "response")
    layer.querySelector(".highlight-fill, .response")?.remove();
  else if (layer.childElementCount >= MAX_UNTRACKED_FLIGHTS || isMotionReduced.value) return;
  const shown = Math.min(count, MAX_IN_BATCH);
  const batch = range(0, shown).map((index) => `M${(index - shown / 2) * 9} -4h8v8h-8z`);
  const mark = append(layer, "g");
  mark.setAttribute("class", `flight ${appearance === "highlight" ? "highlight-fill" : appearance}`);
  append(mark, "path").setAttribute(
    "d",
    {
      record: batch.join(""),
      request: "M-3 0a3 3 0 0 0 6 0 3 3 0 0 0-6 0",
      highlight: "M-7.5-7.5h15v15h-15z",
      response: "m-5 0 3.5 3.5L5-4",
    }[appearance],
  );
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
  append(mark, "circle").setAttribute("r", "13");
  mark.onpointerdown = onPress;
}

const append = (parent: SVGElement, tag: "g" | "circle" | "path") =>
  parent.appendChild(document.createElementNS("http://www.w3.org/2000/svg", tag));
